/** Asks before the page closes as long as something is under way that would end with it. */

const ask = (event: Event): void => {
  event.preventDefault()
}
const holders = new Set<object>()

/** Whether this holds the page now. */
export function holdPage (holder: object, isBusy: boolean): void {
  if (isBusy) holders.add(holder)
  else holders.delete(holder)
  // Only while it is needed: browsers keep no page for "back" that listens to this.
  if (holders.size > 0) addEventListener('beforeunload', ask)
  else removeEventListener('beforeunload', ask)
}

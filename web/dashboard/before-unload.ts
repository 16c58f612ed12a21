/** Asks for confirmation before the page closes, if closing would lose work in progress. */

const confirmClose = (event: Event): void => {
  event.preventDefault()
}
const holders = new Set<object>()

/**
 * Records whether `holder` has work in progress. While any holder does, the browser asks for confirmation before
 * closing the page.
 */
export function confirmUnload (holder: object, isBusy: boolean): void {
  if (isBusy) holders.add(holder)
  else holders.delete(holder)
  // Listens only while needed, because a beforeunload listener excludes the page from the back/forward cache.
  if (holders.size > 0) addEventListener('beforeunload', confirmClose)
  else removeEventListener('beforeunload', confirmClose)
}

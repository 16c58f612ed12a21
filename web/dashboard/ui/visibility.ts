/** Reports when elements come into view and leave it. */

const watched = new WeakMap<Element, (isVisible: boolean) => void>()
/** Shared by all elements, so that they are reported, and therefore loaded, in the order of the page. */
const observer = new IntersectionObserver((changes) => {
  for (const { target, isIntersecting } of changes) watched.get(target)?.(isIntersecting)
})

/** Calls `load` whenever the element comes into view, and aborts it when the element leaves. Returns a stop function. */
export function whileVisible (element: Element, load: (signal: AbortSignal) => void): () => void {
  let abort: AbortController | undefined
  watched.set(element, (isVisible) => {
    abort?.abort()
    if (isVisible) load((abort = new AbortController()).signal)
  })
  observer.observe(element)
  return () => {
    observer.unobserve(element)
    watched.delete(element)
    abort?.abort()
  }
}

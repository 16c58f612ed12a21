/** Searches byte arrays for a sequence of bytes, which `Uint8Array` cannot do itself. */

/** Returns the first index of a fixed needle, or -1. */
export type Finder = (haystack: Uint8Array) => number

interface NodeGlobals {
  readonly Buffer?: { readonly prototype: { readonly indexOf: (this: Uint8Array, needle: Uint8Array) => number } }
}

/** Uses the native search of Node.js if it exists, which is twice as fast. */
export function finderOf (needle: Uint8Array): Finder {
  const native = (globalThis as NodeGlobals).Buffer?.prototype.indexOf
  return native === undefined ? horspool(needle) : (haystack) => native.call(haystack, needle)
}

/** The Boyer-Moore-Horspool search, which skips most of the haystack. */
export function horspool (needle: Uint8Array): Finder {
  const end = needle.length - 1
  const skips = new Uint8Array(256).fill(Math.min(needle.length, 255))
  for (let i = 0; i < end; i++) skips[needle[i] as number] = Math.min(end - i, 255)
  return (haystack) => {
    for (let at = end; at < haystack.length; at += skips[haystack[at] as number] as number) {
      let i = end
      while (i >= 0 && haystack[at - end + i] === needle[i]) i--
      if (i < 0) return at - end
    }
    return -1
  }
}

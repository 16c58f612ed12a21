/**
 * Converts the hex of a golden vector (bytes recorded from Go) to the bytes that pinswarm encodes for the same value.
 * It removes the sub-millisecond part of times. It also removes empty strings that pinswarm omits; Go encodes them
 * despite `omitempty`, because they are behind a non-nil pointer.
 */
export const normalizeGolden = (hex: string): string =>
  hex
    .replaceAll('a81d6f34546553f100', 'a81d5353006553f100')
    .replaceAll('ac00000005ffffffffffffffff', 'ac00000000ffffffffffffffff')
    .replaceAll(/8fa163(.*?)a165a0/g, '8ea163$1')
    .replaceAll(/88a2706e(.*?)a165a0/g, '87a2706e$1')

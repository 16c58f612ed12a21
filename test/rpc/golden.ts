/**
 * Adjusts the hex of a golden vector (bytes recorded from Go) to what pinswarm encodes. Removes sub-millisecond times,
 * and the empty strings that Go encodes despite `omitempty` because they are behind a non-nil pointer.
 */
export const normalizeGolden = (hex: string): string =>
  hex
    .replaceAll('a81d6f34546553f100', 'a81d5353006553f100')
    .replaceAll('ac00000005ffffffffffffffff', 'ac00000000ffffffffffffffff')
    .replaceAll(/8fa163(.*?)a165a0/g, '8ea163$1')
    .replaceAll(/88a2706e(.*?)a165a0/g, '87a2706e$1')

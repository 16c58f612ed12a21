/** Replaces a range of code with spaces. All positions are kept, so source maps stay valid. */
export const blank = (code: string, start: number, end: number): string =>
  code.slice(0, start) + code.slice(start, end).replaceAll(/./g, ' ') + code.slice(end)

/**
 * Finds the source line of a position in a bundle. Node.js can do that with a source map, but then keeps about 100 bytes
 * in memory for each mapping, instead of 16.
 *
 * The table consists of 32-bit integers: the number of rows, and then the rows in the order of their positions. A row has
 * a line and a column of the bundle, the index of a source file, and a line of that file. The names of the files follow
 * as lines of text. Lines and columns start at 1.
 */

export const rowLength = 4
/** The index of the source file for the code of a dependency. */
export const noSource = -1

/** Returns a function that converts a position to `file:line`, or to undefined in the code of a dependency. */
export function sourceFinder (table: Buffer): (line: number, column: number) => string | undefined {
  const count = table.readInt32LE(0)
  const field = (row: number, index: number): number => table.readInt32LE(4 * (1 + rowLength * row + index))
  const sources = table.toString('utf8', 4 * (1 + rowLength * count)).split('\n')
  return (line, column) => {
    let [low, high] = [0, count]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((field(middle, 0) - line || field(middle, 1) - column) <= 0) low = middle + 1
      else high = middle
    }
    const source = low === 0 ? undefined : sources[field(low - 1, 2)]
    return source && `${source}:${field(low - 1, 3)}`
  }
}

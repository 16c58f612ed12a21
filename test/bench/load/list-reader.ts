/**
 * Reads a listing repeatedly until killed: `node test/bench/load/list-reader.ts BASE PATH`. Prints a line when each response
 * starts.
 */
import { readListing } from './connection.ts'

const [base = '', path = ''] = process.argv.slice(2)
for (;;) await readListing(base, path, () => console.log('reading'))

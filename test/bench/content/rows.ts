/** The benchmarks that move real content. */
import type { OwnRow } from '../rows/row.ts'

export const contentRows: readonly OwnRow[] = []

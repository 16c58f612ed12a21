/** The measurements of the content benchmarks. */
import type { Figure } from '../table.ts'

export const contentFigures = {} as const satisfies Record<string, Figure>

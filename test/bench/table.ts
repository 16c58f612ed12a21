/** The results table: one column per server, and the ratio of the first two servers' values. */
import type { FigureName } from './figures.ts'
import { figureNames, figures } from './figures.ts'
import { median } from './load.ts'
import type { Results } from './servers.ts'

export interface TableRow {
  readonly title: string
  readonly cells: readonly string[]
  readonly ratio: string
}

export interface Table {
  readonly servers: readonly string[]
  readonly rows: readonly TableRow[]
}

const format = (value: number): string =>
  Number.isNaN(value)
    ? '-'
    : value >= 1000
    ? Math.round(value).toLocaleString('en')
    : value >= 100
    ? value.toFixed(0)
    : value >= 10
    ? value.toFixed(1)
    : value.toFixed(2)

/**
 * Returns the median of the rounds. If at least half of them timed out, returns a text that describes how far they got.
 */
function summarize (values: ReadonlyArray<number | string> | undefined): number | string | undefined {
  if (values === undefined || values.length === 0) return undefined
  const numbers = values.filter((value) => typeof value === 'number')
  return numbers.length * 2 > values.length ? median(numbers) : values.find((value) => typeof value === 'string')
}

/** Builds the table, omitting measurements for which no server has a value. */
export function tableOf (results: Results): Table {
  const servers = [...results.keys()]
  const rows = figureNames.flatMap((name: FigureName) => {
    const values = servers.map((server) => summarize(results.get(server)?.get(name)))
    if (values.every((value) => value === undefined)) return []
    const [first, second] = values.map((value) => typeof value === 'number' && !Number.isNaN(value) ? value : undefined)
    return [{
      title: figures[name],
      cells: values.map((value) => value === undefined ? '-' : typeof value === 'string' ? value : format(value)),
      ratio: first === undefined || second === undefined ? '' : (first / second).toFixed(2)
    }]
  })
  return { servers, rows }
}

/** Formats the table as lines of text. */
export function tableText ({ servers, rows }: Table): readonly string[] {
  const lines = [
    ['', ...servers, servers.length > 1 ? `${servers[0]}/${servers[1]}` : ''],
    ...rows.map((row) => [row.title, ...row.cells, row.ratio])
  ]
  const widths = lines[0]?.map((_, column) => Math.max(...lines.map((line) => line[column]?.length ?? 0))) ?? []
  return lines.map((line) =>
    line.map((cell, column) => column === 0 ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0))
      .join('  ').trimEnd()
  )
}

/** Small tables and definition lists. Long listings use virtualized rows instead. */
import type { ComponentChildren, JSX } from 'preact'

export interface Column<T> {
  readonly key: string
  readonly title: string
  readonly cell: (row: T) => ComponentChildren
  /** Right-aligns the column and uses tabular digits. */
  readonly numeric?: boolean | undefined
  /** Hides the column on narrow screens. */
  readonly wideOnly?: boolean | undefined
}

export interface TableProps<T> {
  /** A description of the table for screen readers. */
  readonly caption: string
  readonly columns: ReadonlyArray<Column<T>>
  readonly rows: readonly T[]
  readonly keyOf: (row: T) => string
}

const classOf = (
  { numeric, wideOnly }: { readonly numeric?: boolean | undefined, readonly wideOnly?: boolean | undefined }
): string => `${numeric === true ? 'num' : ''} ${wideOnly === true ? 'wide-only' : ''}`

export function Table<T> ({ caption, columns, rows, keyOf }: TableProps<T>): JSX.Element {
  return (
    <div class="table-scroll" tabIndex={0} role="region" aria-label={caption}>
      <table class="table">
        <caption class="sr-only">{caption}</caption>
        <thead>
          <tr>
            {columns.map((column) => <th key={column.key} scope="col" class={classOf(column)}>{column.title}</th>)}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map((column) => <td key={column.key} class={classOf(column)}>{column.cell(row)}</td>)}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

/** A definition list with one name and value per line. */
export function Facts (
  { items }: { readonly items: ReadonlyArray<readonly [string, ComponentChildren]> }
): JSX.Element {
  return (
    <dl class="facts">
      {items.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** A titled section of a view. */
export function Panel (
  { title, children, aside }: {
    readonly title: string,
    readonly children?: ComponentChildren,
    readonly aside?: ComponentChildren
  }
): JSX.Element {
  return (
    <section class="panel">
      <header class="panel-head">
        <h2>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  )
}

/** The header of a view, with its only h1 and its actions. */
export function ViewHead (
  { title, note, children }: {
    readonly title: string,
    readonly note?: ComponentChildren,
    readonly children?: ComponentChildren
  }
): JSX.Element {
  return (
    <header class="view-head">
      <div class="view-title">
        <h1>{title}</h1>
        {note !== undefined && <p>{note}</p>}
      </div>
      {children !== undefined && <div class="view-actions">{children}</div>}
    </header>
  )
}

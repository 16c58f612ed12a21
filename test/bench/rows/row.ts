/** Types for benchmark rows. A row exercises a server and produces one or more measurements. */
import type { FigureName } from '../figures.ts'
import type { RowName } from '../options.ts'
import type { OpenOptions, Server, ServerKind } from '../server.ts'

/** The context passed to a row. */
export interface RowContext {
  readonly kind: ServerKind
  readonly pins: number
  readonly clients: number
  readonly settings: RowSettings
  readonly record: (figure: FigureName, value: number | string) => void
  readonly log: (text: string) => void
  /** Opens another server, by default of the same kind, and monitors it until it is closed. */
  readonly open: (opening: OpenOptions, kind?: ServerKind) => Promise<Server>
}

export interface RowSettings {
  readonly addMebibytes: number
  /** Number of files in the small-files upload. */
  readonly smallFiles: number
  /** Number of pins on the peer that a new peer syncs from. */
  readonly newcomerPins: number
  /**
   * If true, the new peer joins the round's main server, which holds the pins accepted earlier. If false, it joins a
   * separate, prefilled server.
   */
  readonly joinRound: boolean
  /** Time limit for a new peer's sync, in seconds. */
  readonly newcomerLimit: number
  /**
   * Output folder for pinswarm CPU profiles. If set, the server restarts before each row, and listings are read ten
   * times.
   */
  readonly profile?: string | undefined
  /** The kinds of server that join as new peers. */
  readonly newcomers: readonly ServerKind[]
}

/** A row that is measured on the round's shared server, in table order. */
export interface ServerRow {
  readonly name: RowName
  /** `sample` is the CID of one of the server's pins. */
  readonly measure: (stage: RowContext, server: Server, sample: string) => Promise<void>
}

/** A row that starts separate servers, after the round's shared server has stopped. */
export interface OwnRow {
  readonly name: RowName
  readonly measureOwn: (stage: RowContext) => Promise<void>
}

/** Prints the lists of `name log`, with the machine or token that published each version. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { versionJson } from '../../../../src/api/definitions/names.ts'
import { peersApi } from '../../../../src/api/definitions/peers.ts'
import { asObject, type JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { type CtlContext, isForPerson } from '../command.ts'
import { formatDate, table } from '../format/table.ts'
import { prettyJson } from '../output.ts'

export interface VersionRow {
  readonly version: NameVersion
  readonly size: string
  /** The text of the last column. */
  readonly note: string
  /** The fields that JSON output adds to those of the version. */
  readonly json: JsonObject
}

export const hiddenMark = ({ nameKey }: NameVersion): string => nameKey === undefined ? '' : ', names hidden'

/** Returns the names of the members by ID. It is empty for a backup, or if the token may not list the members. */
async function memberNames ({ client, signal, backup }: CtlContext): Promise<ReadonlyMap<string, string>> {
  const members = backup === undefined ? await clientOf(peersApi, client, { signal }).members().catch(() => []) : []
  return new Map(members.map(({ id, name }) => [id, name]))
}

/** Prints one row for each version. Piped text shows neither the machine nor encryption, because scripts count its columns. */
export async function printLog (
  context: CtlContext,
  rows: readonly VersionRow[],
  all: readonly NameVersion[],
  noteHeading: string
): Promise<void> {
  const [{ out }, showsMachine] = [context, isForPerson(context)]
  const names = showsMachine || out.encoding === 'json' ? await memberNames(context) : undefined
  if (out.encoding === 'json') {
    for (const { version, json } of rows) {
      const authorName = names?.get(version.author) ?? ''
      await out.text(prettyJson({ ...asObject(versionJson.encode(version), 'version'), authorName, ...json }))
    }
    return
  }
  const hasEncrypted = all.some(({ recipientsHash }) => recipientsHash !== undefined)
  const noteOf = (version: NameVersion, note: string): string => {
    const { recipientsHash } = version
    if (!showsMachine || !hasEncrypted) return note
    if (recipientsHash === undefined) return `${note}, not encrypted`
    const latest = all.find((each) => each.recipientsHash !== undefined)
    return `${note}, encrypted${recipientsHash === latest?.recipientsHash ? '' : ' to other keys'}${
      hiddenMark(version)
    }`
  }
  const cells = rows.map(({ version, size, note }) => [
    versionId(version, all),
    formatDate(version.time ?? version.number, 'seconds'),
    size,
    ...showsMachine ? [version.writer ?? machineName(version.author, names?.get(version.author))] : [],
    noteOf(version, note)
  ])
  const header = ['VERSION', 'PUBLISHED', 'SIZE', ...showsMachine ? ['BY'] : [], noteHeading]
  // The IDs are short, so a line of their own would not make a long row fit.
  await out.text([...table(header, cells, Infinity)].join(''))
}

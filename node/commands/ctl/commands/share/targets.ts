/** The steps that `share` and `unshare` have in common. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { SharingRefusedError } from '../../../../../src/api/client/public-sharing.ts'
import type { LinkInfo } from '../../../../../src/api/definitions/links.ts'
import { linksApi } from '../../../../../src/api/definitions/links.ts'
import type { SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { sharingApi } from '../../../../../src/api/definitions/sharing.ts'
import { ApiError } from '../../../../../src/api/errors.ts'
import { toArray } from '../../../../../src/async/to-array.ts'
import { errorText } from '../../../../../src/component.ts'
import { plural } from '../../../../../src/encoding/counts.ts'
import { printable } from '../../../../../src/encoding/printable.ts'
import type { Shareable } from '../../../../../src/sharing/titles.ts'
import { wrap } from '../../../cli/wrap.ts'
import type { CtlContext } from '../../command.ts'
import { UsageError } from '../../command.ts'
import { parseCid } from '../../ids.ts'
import { pinOf } from '../../named-pins.ts'
import { resolveTargets } from '../../names.ts'

export async function infoOf ({ client, signal }: CtlContext): Promise<SharingInfo> {
  try {
    return await clientOf(sharingApi, client, { signal }).sharing()
  } catch (cause) {
    if (!(cause instanceof Error && 'code' in cause && cause.code === 404)) throw cause
    throw new UsageError(
      'this peer cannot share pins, because it runs Go IPFS Cluster or an older pinswarm. Use --host to contact another peer',
      { cause }
    )
  }
}

export function requireLinks ({ private_links }: SharingInfo): void {
  if (private_links === true) return
  throw new UsageError('this peer runs an older pinswarm, which has only public links to whole pins. Upgrade it')
}

export const linksOf = async ({ client, signal }: CtlContext, info: SharingInfo): Promise<readonly LinkInfo[]> =>
  info.private_links === true ? await toArray(clientOf(linksApi, client, { signal }).links()) : []

/** Resolves `NAME[/path]` and `CID[/path]` to pins and the paths in them. */
export async function targetsOf (context: CtlContext, args: readonly string[]): Promise<readonly Shareable[]> {
  const targets: Shareable[] = []
  for (const { path } of await resolveTargets(context, args)) {
    const [, , root = '', ...segments] = path.split('/')
    const { cid, name } = await pinOf(context, parseCid(root))
    targets.push({ cid, name, path: segments.join('/') })
  }
  return targets
}

/** Runs the work for one argument. If the peer refuses it, prints the reason and returns false. */
export async function attempt ({ err }: CtlContext, subject: string, work: () => Promise<void>): Promise<boolean> {
  try {
    await work()
    return true
  } catch (error) {
    const isRefusal = error instanceof SharingRefusedError
      || (error instanceof ApiError && [400, 404, 409].includes(error.code))
    if (!isRefusal) throw error
    err(`${printable(`${subject}: ${errorText(error)}`)}\n`)
    return false
  }
}

export function printNotes ({ err }: CtlContext, notes: readonly string[]): void {
  const columns = process.stderr.isTTY ? process.stderr.columns || 80 : Infinity
  for (const note of new Set(notes)) err(wrap(`${printable(note)}\n`, columns))
}

export const failures = (count: number, noun: string): readonly string[] =>
  count === 0 ? [] : [`${plural(count, noun)} failed`]

/** Keeps a removal from leaving an encrypted name with only plaintext versions. */
import { CID } from 'multiformats/cid'
import { KeyedLock } from '../../base/async/keyed-lock.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { replacing } from '../../base/collections/override-methods.ts'
import type { AbortOptions } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import { currentFirst, isPlaintext } from '../../content/versions/history.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { readName } from '../../content/versions/reader.ts'
import { versionOf } from '../../content/versions/record.ts'
import type { Consensus, PinLog } from '../../pinset/consensus/consensus.ts'
import { forwardedMembers } from '../../pinset/consensus/forwarded-log.ts'

const rememberedNames = 1000

/** Wraps the consensus, because every removal that this peer writes passes through its log. */
export function withRemovalGuard (consensus: Consensus): Consensus {
  const { log } = consensus
  const locks = new KeyedLock()
  /** For each name, an encrypted version that is not being removed. It saves reading the name for each old version. */
  const remaining = new LruMap<string, string>(rememberedNames)

  async function requireSuccessor ({ name, cid }: NameVersion, abort: AbortOptions): Promise<void> {
    const known = remaining.get(name)
    if (known !== undefined && known !== cid && await log.pinset.has(CID.parse(known), abort)) return
    remaining.delete(name)
    await log.settled()
    const state = await readName(log.pinset, name, abort)
    const [next] = typeof state === 'object' ? state.versions.filter((each) => each.cid !== cid).sort(currentFirst) : []
    if (next === undefined) return
    if (!isPlaintext(next)) return void remaining.set(name, next.cid)
    throw new PinRefusedError(
      `without that version, ${
        JSON.stringify(name)
      } would no longer be encrypted. Publish another encrypted version first, or remove the whole name`,
      { errorCode: 'name_encrypted' }
    )
  }

  const remove: PinLog['delete'] = async (cid, options) => {
    const abort = { signal: options?.signal }
    const pin = await log.pinset.get(cid, abort)
    const version = pin && versionOf(pin)
    if (version === undefined || isPlaintext(version)) return await log.delete(cid, options)
    await locks.run(version.name, async () => {
      await requireSuccessor(version, abort)
      await log.delete(cid, options)
    })
  }
  const put: PinLog['put'] = async (pin, options) => await log.put(pin, options)
  return replacing(consensus, { log: { ...forwardedMembers(log), pinset: log.pinset, put, delete: remove } })
}

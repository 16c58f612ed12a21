/**
 * `ipfs-cluster-follow <name> list`: lists the follower's pins through its API, or reads them from its datastore if the
 * follower is stopped.
 */
import { readdir } from 'node:fs/promises'
import { ApiError } from '../../../src/api/errors.ts'
import { errorText, silentLogger } from '../../../src/base/component.ts'
import type { Json } from '../../../src/base/encoding/go/json.ts'
import { asObject } from '../../../src/base/encoding/go/json.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { foreignEngines } from '../../../src/config/sections/datastore.ts'
import { openOfflineCrdtState } from '../../../src/pinset/consensus/crdt/offline.ts'
import { ForeignStoreError, refuseForeign } from '../../folder/foreign-store.ts'
import { lockFolder, whileHolding } from '../../folder/lock.ts'
import { exists } from '../../folder/setup.ts'
import { openLevelStore } from '../../store/level-store.ts'
import { hasStore } from '../../store/replace-store.ts'
import { listedKind } from '../../system/entry-kind.ts'
import { followerClient } from './client.ts'
import type { FollowContext } from './context.ts'
import { FollowError, notInitialized } from './context.ts'

const line = (status: string, cid: string, name: string, error: string): string =>
  printable(`${status.padEnd(20)} ${cid} ${name}${error === '' ? '' : ` (${error})`}`) + '\n'
const textOf = (value: Json | undefined): string => typeof value === 'string' ? value : ''

function onlineLine (value: Json): string {
  const info = asObject(value, 'status')
  const [own = {}] = Object.values(asObject(info['peer_map'] ?? {}, 'peer_map'))
  const { status, error } = asObject(own, 'peer_map')
  const cid = info['cid']
  return line(
    textOf(status),
    textOf(typeof cid === 'object' && cid !== null && '/' in cid ? cid['/'] : cid),
    textOf(info['name']),
    textOf(error)
  )
}

/** Lists the pins through the API. Returns false if the peer is not reachable. */
async function online (context: FollowContext): Promise<boolean> {
  const client = await followerClient(context)
  let begun = false
  try {
    for await (const value of client.statusAll({ local: true })) {
      begun = true
      await context.write(Buffer.from(onlineLine(value as Json)))
    }
    return true
  } catch (error) {
    if (error instanceof ApiError && error.code !== 0) {
      throw new FollowError(
        `The Peer API seems to be running but returned with code ${error.code}: ${errorText(error)}`,
        { cause: error }
      )
    }
    if (begun) throw new FollowError(`error obtaining the pinset: ${errorText(error)}`, { cause: error })
    return false
  }
}

/**
 * Finds pinswarm's LevelDB in the folder, or returns undefined if there is none yet. Searches the folder instead of
 * reading the configuration, because the configuration's remote source may be offline.
 */
async function storeOf ({ path, at }: FollowContext['folder']): Promise<string | undefined> {
  const folders = (await readdir(path, { withFileTypes: true })).filter((each) =>
    listedKind(each, at(each.name)) === 'directory' && !foreignEngines.includes(each.name)
  ).map(({ name }) => name)
  // Try the default name first.
  for (const name of ['leveldb', ...folders]) if (await hasStore(at(name))) return at(name)
  return undefined
}

async function offline (context: FollowContext): Promise<void> {
  const { folder } = context
  const path = await storeOf(folder)
  if (path === undefined) {
    await refuseForeign(folder, { datastore: { leveldb: { folder: 'leveldb', sync: true, leveldbOptions: {} } } })
    return
  }
  await whileHolding(await lockFolder(folder.path), async () => {
    const store = await openLevelStore(path)
    try {
      const state = await openOfflineCrdtState({ store, logger: silentLogger })
      for await (const pin of state.pinset.pins()) {
        await context.write(Buffer.from(line('offline', pin.cid.toString(), pin.name, '')))
      }
    } finally {
      await store.close()
    }
  })
}

/** Lists the pins and returns the exit code. */
export async function list (context: FollowContext): Promise<number> {
  if (!await exists(context.folder.config)) return notInitialized(context)
  if (await online(context)) return 0
  try {
    await offline(context)
  } catch (error) {
    const reason = error instanceof ForeignStoreError
      ? `${error.path} was written by the Go implementation, so pinswarm cannot read it. List the files with the Go ipfs-cluster-follow, or see --resync in "run --help"`
      : errorText(error)
    throw new FollowError(`error obtaining the pinset: ${reason}`, { cause: error })
  }
  return 0
}

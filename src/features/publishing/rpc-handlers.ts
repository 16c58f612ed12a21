/** The RPC methods through which browser tabs change names. */
import { parseJson } from '../../base/encoding/go/json.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { catchUp } from '../../cluster/pins/bulk.ts'
import { headsOf } from '../../content/versions/history.ts'
import { HeadsChangedError, type Names, type NameVersion } from '../../content/versions/names.ts'
import { leavesJson, leavesQueryJson } from '../../content/versions/sparse-file.ts'
import { publishedVersionJson, versionJson } from '../../content/versions/version-json.ts'
import { writerKey } from '../../model/pin/versions.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { readPublish } from './publish-decoder.ts'

const encoded = (versions: readonly NameVersion[]): readonly string[] =>
  versions.map((version) => JSON.stringify(versionJson.encode(version)))

export const nameHandlers = (components: EditorContext, names: Names): RpcHandlers => ({
  'Names.Ready': async (_, { signal }) => {
    await catchUp(components, 'publish', { signal })
    return {}
  },
  'Names.Heads': async (name, { signal }) => {
    await catchUp(components, 'publish', { signal })
    return encoded(headsOf(await names.get(name, { signal })))
  },
  'Names.Publish': async function* (parts, { caller, signal }) {
    const { name, source, options } = await readPublish(parts)
    try {
      const metadata = { [writerKey]: machineName(caller, components.monitor.latestPing(caller)?.peerName) }
      const { version, changed, missingCopies } = await names.publish(name, source, {
        ...options,
        metadata,
        signal,
        caller: caller.toString()
      })
      const published = JSON.stringify(publishedVersionJson.encode({ ...version, missingCopies }))
      yield { outcome: changed ? 'published' : 'unchanged', versions: [published] }
    } catch (error) {
      if (!(error instanceof HeadsChangedError)) throw error
      yield { outcome: 'heads_changed', versions: encoded(error.heads) }
    }
  },
  'Names.Leaves': async function* (requests, { caller, signal }) {
    for await (const [name = '', json = ''] of requests) {
      const query = { ...leavesQueryJson.decode(parseJson(json), 'query'), caller: caller.toString(), signal }
      for await (const line of names.leaves?.(name, query) ?? []) yield JSON.stringify(leavesJson.encode(line))
    }
  },
  'Names.Cancel': async ([name = '', request = ''], { caller, signal }) => {
    await names.cancel?.(name, request, { caller: caller.toString(), signal })
    return {}
  },
  'Names.Remove': async ([name = '', version], { signal }) => encoded(await names.remove(name, { version, signal })),
  'Names.Unshare': async (name, { signal }) => encoded(await names.unshare(name, { signal }))
})

/** Changes and reads a folder through the REST API, as another user would. */
import { ClusterClient } from '../../../src/api/client.ts'
import { toArray } from '../../../src/base/async/to-array.ts'

type Files = Readonly<Record<string, string | Uint8Array<ArrayBuffer>>>

export const uploadOf = (files: Files) =>
  Object.entries(files).map(([path, text]) => ({ kind: 'file', path, content: new Blob([text]) } as const))

/** Returns functions that change and read the name “family”. */
export function apiOf (url: string) {
  const client = new ClusterClient({ url })
  const { names } = client
  const put = async (files: Files) =>
    (await names.publish('family', { kind: 'edit', entries: uploadOf(files) })).version
  const state = async () => await names.get('family') ?? Promise.reject(new Error('the name does not exist'))
  /** Makes two edits of the current version that do not know of each other. `ours` becomes the current one. */
  const diverge = async (theirs: Files, ours: Files): Promise<void> => {
    const { cid } = await put(theirs)
    await names.remove('family', { version: cid })
    await put(ours)
    await toArray(client.pinRestore([cid]))
  }
  /** Returns the text of each file by its path. In the name of a copy, the author and the date are left out. */
  const filesIn = async (folder?: string, prefix = ''): Promise<Files> => {
    const node = await client.get(folder ?? (await state()).current.content)
    const files: Record<string, string> = {}
    for (const { name, cid, type } of node.kind === 'directory' ? await toArray(node.entries) : []) {
      const path = prefix + name.replace(/\(.+ \d{4}-\d\d-\d\d\)/, '(copy)')
      if (type === 'directory') Object.assign(files, await filesIn(cid, `${path}/`))
      else files[path] = Buffer.concat(await toArray(client.cat(cid))).toString()
    }
    return files
  }
  return { client, names, put, state, diverge, filesIn }
}

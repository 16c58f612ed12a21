/** An in-memory server with keys, for the commands that read and edit an encrypted name. */
import { CID } from 'multiformats/cid'
import { join } from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { loginWith } from '../../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../../src/api/auth/token-gate.ts'
import { type Grant, newToken } from '../../../../../src/api/auth/tokens.ts'
import { accountRoutes } from '../../../../../src/api/routes/account.ts'
import type { RestRoute } from '../../../../../src/api/routes/route.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../../src/cluster/peer.ts'
import { encryptionTo } from '../../../../../src/content/encryption/age.ts'
import { ageHeader } from '../../../../../src/content/encryption/cipher.ts'
import { hiddenPath, type NameCipher } from '../../../../../src/content/encryption/hidden-names.ts'
import { createNameCipher } from '../../../../../src/content/encryption/name-cipher.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { runInProcess } from '../../run-in-process.ts'
import { publisher } from '../publish/publisher.ts'

/** A text of several age chunks. */
export const longText = 'a secret line\n'.repeat(15_000)
export const customer = { owner: 'ana', scopes: ['publish'], maxBytes: 10_000_000 } as const

/** Makes stdout a terminal for the rest of the test. */
export function onTerminal (): void {
  const { isTTY } = process.stdout
  onTestFinished(() => void Object.assign(process.stdout, { isTTY }))
  process.stdout.isTTY = true
}

async function* chunksOf (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes)
}

/** With `hidesNames`, `store` hides the file names. */
export async function vault ({ hidesNames = false } = {}) {
  const [tools, home] = [await publisher(), await temporaryFolder()]
  const { cluster, names, peer, routes, env, succeed } = tools
  const newKey = async (name: string) => {
    const file = join(home, name)
    return { file, recipient: (await succeed('keygen', file)).trim() }
  }
  const [key, other] = [await newKey('key'), await newKey('other')]
  const ciphers = new Map<string, NameCipher>()
  /** Stores a version with these files, or adds them with `isEdit`. `damage` changes the ciphertext of a path. */
  async function store (
    files: Readonly<Record<string, string>>,
    { name = 'docs', to = [key], isEdit = false, damage = (_: string, bytes: Buffer): Buffer => bytes } = {}
  ): Promise<string> {
    const { encrypt, recipientsHash } = await encryptionTo(to.map(({ recipient }) => recipient))
    const cipher = hidesNames ? ciphers.get(recipientsHash) ?? await createNameCipher({ encrypt }) : undefined
    if (cipher !== undefined) ciphers.set(recipientsHash, cipher)
    const entries = await Promise.all(
      Object.entries(files).map(async ([path, text]) => {
        const bytes = Buffer.concat(await toArray(encrypt(chunksOf(Buffer.from(text)))))
        return {
          kind: 'file',
          path: cipher ? hiddenPath(cipher, path) : path,
          content: chunksOf(damage(path, bytes))
        } as const
      })
    )
    const options = { recipientsHash, nameKey: cipher?.key, changeRecipients: !isEdit }
    const { version } = await names.publish(name, { kind: isEdit ? 'edit' : 'folder', entries }, options)
    await cluster.pinnedOn(1, CID.parse(version.cid))
    return version.cid.slice(-6)
  }
  /** Returns a function that runs commands with a token, against a server that also has `more` routes. */
  async function withToken (grant: Grant, more: readonly RestRoute[] = []) {
    const { token, record } = await newToken(grant, 0)
    const tokens = tokenGate({ find: async () => await Promise.resolve(record) })
    const account = accountRoutes(
      { ...(peer as ClusterPeer).context, store: new MemoryStore() },
      tools.replication.inventory
    )
    const api = createApi(peer, {
      routes: [...routes, ...account, ...more],
      login: loginWith({ root: 'password' }),
      tokens
    })
    const { host } = await serveApi(api)
    return async (...args: string[]) =>
      await runInProcess(runClient, ['--host', host, '--force-http', ...args], {
        env: { ...env, CLUSTER_CREDENTIALS: token }
      })
  }
  /** Returns the number of times that the server opens a file during `act`. */
  async function filesOpened (act: () => Promise<unknown>): Promise<number> {
    const spy = vi.spyOn(tools.connector, 'blockGet')
    await act()
    const { length } = spy.mock.settledResults
      .filter((each) => each.type === 'fulfilled' && Buffer.from(each.value).indexOf(ageHeader) === 0)
    spy.mockRestore()
    return length
  }
  const json = async (...args: string[]): Promise<unknown> => JSON.parse(await succeed('--enc', 'json', ...args))
  const unchangedBy = async (act: () => Promise<unknown>): Promise<void> => {
    const before = [peer.pinCount(), await tools.connector.repoStat()]
    await act()
    expect([peer.pinCount(), await tools.connector.repoStat()]).toEqual(before)
  }
  const at = (path: string): string => join(home, path)
  return { ...tools, home, at, key, other, store, withToken, filesOpened, json, unchangedBy }
}

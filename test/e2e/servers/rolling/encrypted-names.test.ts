/** Tests what earlier releases do with an encrypted name, and what clients refuse to send through them. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, describe, expect, test, type TestContext, vi } from 'vitest'
import { ClusterClient } from '../../../../src/api/client.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { ageHeader } from '../../../../src/content/encryption/cipher.ts'
import { programFolder } from '../../../built.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { temporaryFolder } from '../../../node/temporary-folder.ts'
import { has, needs } from '../../../prerequisites.ts'
import { buildRelease } from '../../../releases.ts'
import { Machines } from '../../support/machines.ts'
import { eventually } from '../../support/servers.ts'

const name = 'users/ana/taxes'
const secret = 'the plaintext of a private file. '.repeat(2000)

/** Starts a cluster of a server of `release` and a current one. `source` is an empty folder. */
async function withOldServer (release: '0.6.0' | '0.7.0', t: TestContext, settings: Record<string, string> = {}) {
  const [machines, work] = [new Machines(), await temporaryFolder()]
  t.onTestFailed(() => machines.printLogs())
  t.onTestFinished(async () => await machines.remove())
  const variables = { XDG_STATE_HOME: join(work, 'state'), XDG_CACHE_HOME: join(work, 'cache'), ...settings }
  const [old, current] = [await machines.create('old', variables), await machines.create('current', variables)]
  old.install(await buildRelease(release))
  await old.start()
  await current.start('join', (await old.invite()).trim())
  await eventually(async () => expect([await old.servers(), await current.servers()]).toEqual([2, 2]))
  await mkdir(join(work, 'taxes'))
  return { old, current, key: join(work, 'key.txt'), source: join(work, 'taxes'), backup: join(work, 'backup') }
}

describe.runIf(has('history'))(`a server of 0.6.0${needs('history')}`, () => {
  beforeAll(async () => void await buildRelease('0.6.0'), 1_200_000)

  test('stores and backs up an encrypted name, but cannot edit, read or count it', { timeout: 600_000 }, async (t) => {
    const { old, current, key, source, backup } = await withOldServer('0.6.0', t, {
      // Tokens need an API with credentials.
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'admin:password',
      CLUSTER_CREDENTIALS: 'admin:password'
    })
    await writeFile(join(source, 'a.txt'), secret)
    const [recipient] = /age1\w+/.exec(await current.pinswarm(`keygen ${key}`)) ?? []
    await current.pinswarm(`publish ${source} --name ${name} --encrypt-to ${recipient} --visible-names --wait`)
    const { current: version } = await current.client.names.get(name) ?? expect.unreachable()
    await eventually(async () => expect(await old.files()).toEqual([`pinswarm/names/${name}`]))

    // The name fills most of the quota, but only on the server that can read its record.
    const [viaOld, viaCurrent] = await Promise.all([old, current].map(async ({ pinswarm, url }) => {
      const token = (await pinswarm('token create ana --scope publish --max-bytes 100kB')).trim()
      return new ClusterClient({ url, credentials: { token } })
    })) as [ClusterClient, ClusterClient]
    await expect(viaCurrent.names.publish('users/ana/more', 'x'.repeat(50_000))).rejects.toMatchObject({
      errorCode: 'quota_exceeded'
    })
    await viaOld.names.publish('users/ana/more', 'x'.repeat(50_000))
    await viaOld.names.remove('users/ana/more')

    expect(await toArray(old.client.names.list())).toEqual([])
    await expect(old.pinswarm(`cat ${name}/a.txt`)).rejects.toThrow('no file is named')
    for (const line of [`publish ${source} --name ${name}`, `name rm ${name} --yes`]) {
      await expect(old.pinswarm(line), line).rejects.toThrow('a later release of pinswarm has written')
    }

    const { recipientsHash } = version
    const refusals = [
      [old.client, name, {}, 'pin_refused'],
      [old.client, name, { recipientsHash }, 'encryption_unsupported'],
      [viaOld, name, {}, 'pin_refused'],
      [viaOld, 'users/ana/new', { recipientsHash }, 'encryption_unsupported']
    ] as const
    for (const [client, target, options, errorCode] of refusals) {
      const onRead = vi.fn()
      async function* content (): AsyncGenerator<Uint8Array> {
        onRead()
        yield new TextEncoder().encode(`${ageHeader}-> a`)
      }
      const entries = each([{ kind: 'file', path: 'b', content: content() } as const])
      await expect(nameCalls(client.json).publish(target, { kind: 'folder', entries }, options))
        .rejects.toMatchObject({ errorCode })
      expect(onRead).not.toHaveBeenCalled()
    }
    // A path has no content to hold back, so the request itself must be refused.
    await expect(nameCalls(old.client.json).publish('new', { kind: 'path', path: version.content }, { recipientsHash }))
      .rejects.toMatchObject({ errorCode: 'encryption_unsupported' })

    // The backup can only come from the old server's own copy.
    await current.stop()
    await old.pinswarm(`backup ${backup}`)
    // The daemon keeps running the old release.
    old.install(programFolder)
    await expect(old.pinswarm(`publish ${source} --name new --encrypt-to ${recipient}`)).rejects.toThrow('0.7.0')
    expect(await old.files()).toEqual([`pinswarm/names/${name}`])
    expect(await old.pinswarm(`cat --backup ${backup} --identity ${key} ${name}/a.txt`) === secret).toBe(true)
  })
})

describe.runIf(has('history'))(`a server of 0.7.0${needs('history')}`, () => {
  beforeAll(async () => void await buildRelease('0.7.0'), 1_200_000)

  test('shares its encrypted names, and adds no plain file name to hidden ones', { timeout: 600_000 }, async (t) => {
    const { old, current, key, source } = await withOldServer('0.7.0', t)
    const file = join(source, 'a.txt')
    await writeFile(file, 'one')
    const to = `--encrypt-to ${(await old.pinswarm(`keygen ${key}`)).trim()}`
    await old.pinswarm(`publish ${source} --name visible ${to} --wait`)
    expect(await current.pinswarm(`cat -i ${key} visible/a.txt`)).toBe('one')
    await writeFile(file, 'two')
    await current.pinswarm(`publish ${source} --name visible --wait`)
    expect(await old.pinswarm(`cat -i ${key} visible/a.txt`)).toBe('two')

    await current.pinswarm(`publish ${source} --name hidden ${to} --wait`)
    const put = `name put hidden ${file} b.txt ${to}`
    await expect(old.pinswarm(put)).rejects.toThrow('a later release of pinswarm has written')
    const viaCurrent = `--host /ip4/127.0.0.1/tcp/${new URL(current.url).port}`
    for (const line of [put, 'name mv hidden a.txt b.txt', `publish ${source} --name hidden ${to}`]) {
      await expect(old.pinswarm(`${viaCurrent} ${line}`), line).rejects.toThrow('are hidden')
    }
    expect((await current.client.names.get('hidden'))?.versions).toHaveLength(1)
    // The daemon keeps running the old release.
    old.install(programFolder)
    await expect(old.pinswarm(`publish ${source} --name new ${to}`)).rejects.toThrow('use --visible-names')
    await expect(old.pinswarm(`publish ${source} --name visible --hide-names`)).rejects.toThrow('use --visible-names')
    await expect(old.pinswarm(`name put other ${file} --hide-names ${to}`)).rejects.toThrow('use --visible-names')
    expect((await toArray(old.client.names.list())).map(({ name }) => name)).toEqual(['visible'])
    await expect(old.pinswarm('name restore visible/a.txt')).rejects.toThrow('cannot restore')
    expect(await old.pinswarm(`cat -i ${key} visible/a.txt`)).toBe('two')
  })
})

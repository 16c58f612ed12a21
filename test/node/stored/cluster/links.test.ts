/** Opens the private links that a released version has created. */
import { describe, expect, it, vi } from 'vitest'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { collect } from '../../../contract/values.ts'
import { smallFiles } from '../content.ts'
import { hour, lifetime, linkedPath } from './manifest.ts'
import { clientOf, connect, openArchive, startServer, versions } from './open.ts'

const served = { status: 200, text: smallFiles.find(({ path }) => path === linkedPath)?.text }
const refused = { status: 404 }

async function visit (peer: NodePeer, path: string): Promise<{ readonly status: number, readonly text: string }> {
  const { url } = await clientOf(peer).json.request('GET', '/sharing') as { readonly url: string }
  const response = await fetch(url + path)
  return { status: response.status, text: await response.text() }
}

describe.for(versions)('the private links of version %s', (version) => {
  it('serve their content until they expire, unless they are revoked', async () => {
    const { at, time, links } = await openArchive(version)
    const [expiring, revoked] = [`${links.expiring}/${linkedPath}`, `${links.revoked}/${linkedPath}`]
    vi.setSystemTime(time + lifetime - hour)
    const peer = await startServer(at('manager'))
    expect(await collect(clientOf(peer).links.list())).toMatchObject([
      { label: 'active', name: 'directory', path: linkedPath },
      { label: 'expiring', name: 'directory', path: '' }
    ])
    expect(await visit(peer, links.active)).toEqual(served)
    expect(await visit(peer, expiring)).toEqual(served)
    expect(await visit(peer, revoked)).toMatchObject(refused)

    vi.setSystemTime(time + lifetime)
    expect(await visit(peer, links.active)).toEqual(served)
    expect(await visit(peer, expiring)).toMatchObject(refused)
  })

  it('pass a revocation on to a server that has missed it', async () => {
    const { at, links } = await openArchive(version)
    const revoked = `${links.revoked}/${linkedPath}`
    const member = await startServer(at('member'))
    expect(await visit(member, revoked)).toEqual(served)

    const manager = await startServer(at('manager'))
    await connect(member, manager)
    await vi.waitFor(async () => expect(await visit(member, revoked)).toMatchObject(refused))
    expect(await visit(manager, revoked)).toMatchObject(refused)
    expect(await visit(member, links.active)).toEqual(served)
  })
})

/** Tests the handling of corrupt blocks on the disk of a real kubo. */
import { multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { randomBytes } from 'node:crypto'
import { readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { linksOf } from '../../../../src/model/blocks/block.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { collect } from '../../../contract/values.ts'
import type { Kubo } from '../../../interop/programs.ts'
import { createKubo } from '../../../interop/programs.ts'
import type { KuboPeers, KuboPeersOptions } from '../../../kubo/peers.ts'
import { addFile, blockFile, kuboPeers } from '../../../kubo/peers.ts'
import { has, needs } from '../../../prerequisites.ts'

interface Stored extends KuboPeers {
  readonly text: string
  readonly root: CID
  readonly leaves: readonly [CID, CID]
  /** The URLs of the requests to kubo. */
  readonly requests: readonly string[]
}

/** Starts a kubo for the tests of the enclosing suite. */
function useKubo (hashOnRead: boolean, args: readonly string[] = []) {
  let kubo: Kubo
  beforeAll(async () => {
    kubo = await createKubo({ config: [['Datastore.HashOnRead', hashOnRead]] })
    await kubo.start(args)
  })
  afterAll(async () => {
    await kubo.stop()
    await kubo.remove()
  })
  return {
    connect: (store: MemoryStore) =>
      new KuboConnector(multiaddr(`/ip4/127.0.0.1/tcp/${kubo.apiPort}`), { logger: silentLogger, store }),
    fileOf: async (cid: CID) => await blockFile(kubo, cid),
    cat: async (cid: CID) => new TextDecoder().decode(await kubo.cat(cid.toString())),
    /** Flips one bit of a block. In a root block, that bit is part of the first link. */
    corrupt: async (cid: CID): Promise<void> => {
      const path = await blockFile(kubo, cid)
      const bytes = await readFile(path)
      await writeFile(path, bytes.map((byte, index) => index === 20 ? byte ^ 1 : byte))
    },
    /** Pins a file of two leaves on both peers. */
    store: async (onRequest?: KuboPeersOptions['onRequest']): Promise<Stored> => {
      const requests: string[] = []
      const peers = await kuboPeers(kubo, {
        onRequest: (url) => {
          requests.push(url)
          return onRequest?.(url)
        }
      })
      const text = randomBytes(1000).toString('hex')
      const root = await addFile(peers.peer, Buffer.from(text))
      await peers.hasStatus(root, 'pinned')
      const [first = root, second = root] = linksOf(root, await peers.connector.blockGet(root))
      return { ...peers, text, root, leaves: [first, second], requests }
    }
  }
}

const outcome = (code: number, text: string): object => ({ code, stdout: expect.stringContaining(text) as string })
const deletions = ({ requests }: Stored): readonly string[] =>
  requests.filter((url) => /heal=|drop=|pin\/rm|block\/rm/.test(url))

describe.runIf(has('kubo')).each([false, true])(`a corrupt block, with HashOnRead %s${needs('kubo')}`, (hashOnRead) => {
  const { store, corrupt, cat } = useKubo(hashOnRead)

  it('never returns or serves the corrupt block, and reads it from another peer instead', async () => {
    const { ctl, connector, otherIpfs, root, leaves: [leaf], text } = await store()
    await corrupt(leaf)
    // `blockGetLocal` is the method that serves blocks to other peers.
    await expect(connector.blockGetLocal(leaf)).rejects.toMatchObject({ name: 'CorruptBlockError' })
    expect(await ctl('cat', root.toString())).toMatchObject({ code: 0, stdout: text })
    otherIpfs.loseBlock(leaf)
    const { code, stdout } = await ctl('cat', root.toString())
    expect(code).not.toBe(0)
    expect(stdout).not.toContain(text.slice(21, 100))
    // A block without a replacement would block the repair in the next test.
    await corrupt(leaf)
  })

  it('verify --full detects the corrupt block, and --repair replaces it without unpinning', async () => {
    const stored = await store()
    const { ctl, peer, hasStatus, root, leaves: [leaf], text } = stored
    await corrupt(root)
    await corrupt(leaf)
    expect(await ctl('ipfs', 'verify', '--full')).toMatchObject(outcome(4, 'PIN_ERROR | 1 block corrupt'))
    await hasStatus(root, 'pin_error')
    await peer.recover(root, { local: true })
    await hasStatus(root, 'pin_error')
    expect((await stored.infoOf(root))?.error).toMatch(/is corrupt.*--repair/)
    // Garbage collection must be refused, because kubo would follow the corrupt link and delete the first leaf.
    expect(await ctl('ipfs', 'gc', '--local')).toMatchObject(outcome(1, `damaged files (${root.toString()})`))
    expect(deletions(stored)).toEqual([])

    expect(await ctl('ipfs', 'verify', '--repair')).toMatchObject(outcome(0, 'PINNED | 1 block corrupt | repaired'))
    expect(deletions(stored)).toEqual([expect.stringContaining('repo/verify?heal=true')])
    expect(await cat(root)).toBe(text)
    expect(await ctl('ipfs', 'verify', '--full')).toMatchObject(outcome(0, '0 damaged'))
  })
})

describe.runIf(has('kubo'))(`ipfs verify --repair, with an offline kubo${needs('kubo')}`, () => {
  const { store, corrupt, cat, fileOf } = useKubo(false, ['--offline'])
  const repair = ['ipfs', 'verify', '--full', '--repair']

  it('deletes nothing until another peer supplies the block', async () => {
    const stored = await store()
    const { ctl, otherIpfs, hasStatus, root, leaves: [leaf], text } = stored
    const bytes = await otherIpfs.blockGet(leaf)
    await corrupt(leaf)
    otherIpfs.loseBlock(leaf)
    expect(await ctl(...repair)).toMatchObject(outcome(4, 'no machine supplied a copy'))
    await hasStatus(root, 'pin_error')
    expect(deletions(stored)).toEqual([])
    otherIpfs.addBlock({ cid: leaf, bytes })
    expect(await ctl(...repair)).toMatchObject(outcome(0, '| repaired'))
    expect(await cat(root)).toBe(text)
  })

  it('deletes a block that no peer has only with --full', async () => {
    const [stored, lost] = [await store(), await store()]
    for (const { leaves: [leaf] } of [stored, lost]) await corrupt(leaf)
    await stored.ctl('ipfs', 'verify', '--full')
    await stored.hasStatus(stored.root, 'pin_error')
    expect(await stored.ctl('ipfs', 'verify', '--repair')).toMatchObject(outcome(4, '1 block has no intact copy'))
    expect(deletions(stored)).toEqual([])
    expect(await stored.ctl(...repair)).toMatchObject(outcome(0, '| repaired'))
    await expect(fileOf(lost.leaves[0])).rejects.toThrow('not found')
  })

  it('deletes nothing if kubo cannot read an unrelated block', async () => {
    const stored = await store()
    const unrelated = await store()
    const path = await fileOf(unrelated.root)
    await rm(path)
    // Make the file unreadable by replacing it with a symlink to itself. Removing read permission would not stop the
    // root user.
    await symlink(path, path)
    await corrupt(stored.leaves[0])
    const result = await stored.ctl(...repair)
    await rm(path)
    expect(result).toMatchObject(outcome(4, 'kubo cannot read its repository'))
    expect(deletions(stored)).toEqual([])
  })

  it('suggests an upgrade if kubo ignores the heal option, as versions before 0.39 do', async () => {
    const { ctl, hasStatus, root, leaves: [leaf] } = await store((url) => url.replace(/(repo\/verify)\?.*/, '$1'))
    await corrupt(leaf)
    expect(await ctl(...repair)).toMatchObject(outcome(4, 'upgrade to kubo 0.39 or later'))
    await hasStatus(root, 'pin_error')
  })

  it('`recover` clears the error without a repair if the block was restored manually', async () => {
    const { ctl, peer, hasStatus, root, leaves: [leaf] } = await store()
    await corrupt(leaf)
    await ctl('ipfs', 'verify', '--full')
    await hasStatus(root, 'pin_error')
    await corrupt(leaf)
    await peer.recover(root, { local: true })
    await hasStatus(root, 'pinned')
  })
})

describe.runIf(has('kubo'))(`the list of damaged pins${needs('kubo')}`, () => {
  const { store, corrupt, connect } = useKubo(false, ['--offline'])

  it('survives a restart until the blocks are intact, and blocks garbage collection while kubo has the pin', async () => {
    const { root, leaves: [leaf] } = await store()
    const pin = pinWith(root)
    const marks = new MemoryStore()
    let connector = connect(marks)
    const restart = async (): Promise<void> => {
      await connector.stop()
      connector = connect(marks)
      await connector.start()
    }
    await corrupt(root)
    await corrupt(leaf)
    connector.markDamaged(root, root)
    connector.markDamaged(root, leaf)
    await restart()
    expect(await connector.pinStatus(pin)).toBe('indirect')
    expect(await collect(connector.pins())).toContainEqual({ cid: root, status: 'indirect' })
    await expect(collect(connector.repoGc())).rejects.toThrow('damaged files')
    await corrupt(root)
    await expect(connector.pin(pin)).rejects.toThrow(`${leaf} is corrupt`)
    await corrupt(leaf)
    await connector.pin(pin)
    expect(await connector.pinStatus(pin)).toBe('recursive')
    // A pin that was just repaired is hashed again after a restart.
    await restart()
    await connector.pin(pin)
    expect([await connector.pinStatus(pin), connector.damagedPins()]).toEqual(['recursive', 0])

    connector.markDamaged(root, root)
    await connect(new MemoryStore()).unpin(root)
    expect(await collect(connector.repoGc())).not.toEqual([])
  })
})

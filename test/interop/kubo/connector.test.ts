/** Tests a pinswarm peer backed by a real kubo: pin, unpin, add, recover, and kubo restarts. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import type { Kubo } from '../programs.ts'
import { createKubo, newSecret } from '../programs.ts'

const wait = { timeout: 60_000, interval: 250 }

describe.runIf(has('kubo'))(
  `a peer backed by a real kubo${needs('kubo')}`,
  () => {
    let kubo: Kubo
    let peer: PeerProcess
    const ctl = async (...args: string[]): Promise<string> => {
      const output = await peer.ctl(...args)
      expect(output.code, `${args.join(' ')}: ${output.stdout.toString()}${output.stderr}`).toBe(0)
      return output.stdout.toString()
    }
    const add = async (text: string, ...args: string[]): Promise<string> => {
      const file = join(peer.folder, 'file.txt')
      await writeFile(file, `${text} ${Math.random()}`)
      return (await ctl('add', '-Q', ...args, file)).trim()
    }

    beforeAll(async () => {
      kubo = await createKubo()
      await kubo.start()
      peer = await createPeerProcess({ name: 'ours', secret: newSecret(), ipfs: kubo.apiPort })
      await peer.start()
    }, 60_000)
    afterAll(async () => {
      await peer.stop()
      await kubo.stop()
      await peer.remove()
      await kubo.remove()
    })

    test('applies adds, recursive pins, direct pins and unpins to kubo', async () => {
      const cid = await add('hello')
      await ctl('pin', 'add', '--wait', cid)
      expect(await kubo.call(`pin/ls?arg=${cid}&type=recursive`)).toContain(cid)
      const direct = await add('direct', '--no-pin')
      await ctl('pin', 'add', '--mode', 'direct', '--wait', direct)
      expect(await kubo.call(`pin/ls?arg=${direct}&type=direct`)).toContain(direct)
      expect(await ctl('status', '--filter', 'pinned')).toContain(direct)
      for (const each of [cid, direct]) {
        await ctl('pin', 'rm', '--wait', each)
        await expect(kubo.call(`pin/ls?arg=${each}`)).rejects.toThrow('not pinned')
      }
    })

    test('reports a pin that was removed directly in kubo, and recover restores it', async () => {
      const cid = await add('lost')
      await ctl('pin', 'add', '--wait', cid)
      await kubo.call(`pin/rm?arg=${cid}`)
      expect(await ctl('status', cid)).toContain('UNEXPECTEDLY_UNPINNED: the item should be pinned but it is not')
      await ctl('recover', cid)
      await vi.waitFor(async () => {
        expect(await ctl('status', cid)).toContain(': PINNED')
      }, wait)
    })

    test('reports errors while kubo is down and recovers the pins after it restarts', async () => {
      const kept = await add('kept', '--wait')
      const late = await add('late', '--no-pin')
      await kubo.stop()
      await vi.waitFor(async () => {
        expect(await ctl('status', kept)).toContain('CLUSTER_ERROR')
      }, wait)
      await ctl('pin', 'add', '--no-status', late)
      await vi.waitFor(async () => {
        expect(await ctl('status', late)).toMatch(/PIN_ERROR|PINNING/)
      }, wait)
      await kubo.start()
      await vi.waitFor(async () => {
        await ctl('recover')
        for (const cid of [kept, late]) expect(await ctl('status', cid)).toContain(': PINNED')
      }, wait)
    })

    test('reports pin_error if kubo dies during a pin, and recovers afterwards', async () => {
      const file = join(peer.folder, 'missing.txt')
      await writeFile(file, `missing ${Math.random()}`)
      const missing = (await ctl('add', '-Q', '--no-pin', file)).trim()
      await kubo.call('repo/gc')
      await ctl('pin', 'add', '--no-status', missing)
      await vi.waitFor(async () => {
        expect(await ctl('status', missing)).toContain(': PINNING')
      }, wait)
      await kubo.stop('SIGKILL')
      await vi.waitFor(async () => {
        expect(await ctl('status', missing)).toContain('PIN_ERROR')
      }, wait)
      await kubo.start()
      await ctl('add', '-Q', '--no-pin', file)
      await vi.waitFor(async () => {
        await ctl('recover', missing)
        expect(await ctl('status', missing)).toContain(': PINNED')
      }, wait)
    })
  }
)

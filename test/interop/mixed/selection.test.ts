/**
 * Tests filtered pin listings in a cluster with Go peers, which do not support filters. A listing must include the
 * status from every peer, whichever implementation is queried.
 */
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { call, freshCid } from '../../bench/load/load.ts'
import { untilCandidates } from '../../candidates.ts'
import { has, needs } from '../../prerequisites.ts'
import { run } from '../../processes.ts'
import type { MixedCluster } from '../members.ts'
import { pinnedAt, startMixed, wait } from '../members.ts'

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 })

interface Line {
  readonly cid: string
  readonly name: string
  readonly peer_map: Readonly<Record<string, { readonly status: string }>>
}
const linesOf = (text: string): readonly Line[] =>
  text.split('\n').flatMap((line) => line === '' ? [] : [JSON.parse(line) as Line])
const summary = ({ cid, name, peer_map: peers }: Line): string =>
  `${cid} ${name} ${Object.entries(peers).map(([peer, { status }]) => `${peer} ${status}`).toSorted().join()}`

describe.runIf(has('go'))(
  `filtered listings in a cluster with Go peers${needs('go')}`,
  () => {
    const count = 120
    let cluster: MixedCluster

    beforeAll(async () => {
      cluster = await startMixed([
        { name: 'go', side: 'go', ipfs: 'stand-in' },
        { name: 'ours', side: 'ours', ipfs: 'stand-in' },
        { name: 'go too', side: 'go', ipfs: 'stand-in' }
      ])
      for (const member of cluster.members) await untilCandidates(member, 3)
      for (let number = 0; number < count; number++) {
        const { base } = cluster.members[number % 3] ?? cluster.member('ours')
        expect(
          (await call(
            base,
            'POST',
            `/pins/${freshCid()}?name=${number % 10}/${number}&meta-owner=${
              number % 4 === 0 ? 'ana' : 'bob'
            }&replication=2`
          )).status
        ).toBe(200)
      }
      await vi.waitFor(async () => {
        for (const member of cluster.members) {
          expect(await pinnedAt(member), member.name).toHaveLength(count)
          expect(
            linesOf(await member.get('/pins?filter=pinned')).flatMap(({ peer_map: peers }) => Object.keys(peers)),
            member.name
          ).toHaveLength(2 * count)
        }
      }, wait)
      return async () => {
        await cluster.close()
      }
    })

    test('pagination and filters on a pinswarm peer agree with the full listing', async () => {
      const { get } = cluster.member('ours')
      const whole = linesOf(await get('/pins'))
      // Uses two page sizes to cover both code paths: for a page of 2 the peer queries each pin individually, and for a
      // larger page it requests a full listing.
      for (const limit of [2, 50]) {
        const pages: string[] = []
        for (
          let page = linesOf(await get(`/pins?limit=${limit}`));
          page.length > 0;
          page = linesOf(await get(`/pins?limit=${limit}&after=${page.at(-1)?.cid}`))
        ) pages.push(...page.map(summary))
        expect(pages).toEqual(whole.map(summary))
      }
      expect(linesOf(await get('/pins?name=3/3')).map(summary)).toEqual(
        whole.filter(({ name }) => name === '3/3').map(summary)
      )
      expect(
        linesOf(await get('/pins?filter=pinned&owner=ana&name-prefix=2/')).map((
          { cid, peer_map: peers }
        ) => [cid, Object.keys(peers).length])
      ).toEqual(
        whole.filter(({ name }) => /^2\/\d*[02468]$/.test(name) && Number(name.slice(2)) % 4 === 0).map((
          { cid }
        ) => [cid, 2])
      )
    })

    test('the pinswarm ctl prints the same filtered results for a Go peer as for a pinswarm peer', async () => {
      for (const command of ['pin ls', 'status']) {
        for (const flags of [
          '--name 3/3',
          '--name-prefix 2/ --limit 100',
          '--owner ana --limit 7',
          '--metadata owner=nobody',
          '--limit 5'
        ]) {
          const [go, pinswarm] = await Promise.all(['go', 'ours'].map(async (name) => {
            const { code, stdout, stderr } = await run('ipfs-cluster-ctl', [
              '--enc',
              'json',
              '--host',
              cluster.member(name).host,
              ...command.split(' '),
              ...flags.split(' ')
            ])
            return {
              code,
              stderr,
              names: Array.from(stdout.toString().matchAll(/^ {4}"name": "(.*)"/gm), ([, found]) => found)
            }
          }))
          expect({ ...go, names: go?.names.toSorted() }, `${command} ${flags}`).toEqual({
            ...pinswarm,
            names: pinswarm?.names.toSorted()
          })
          expect(pinswarm?.code).toBe(0)
        }
      }
    })
  }
)

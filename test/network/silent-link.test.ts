/** Drops the packets of single links in a cluster of this version, 0.6.0, a Go peer and a resting tab. */
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, describe, expect, it } from 'vitest'
import { has, needs } from '../prerequisites.ts'
import { buildRelease } from '../releases.ts'
import { Cluster } from './cluster.ts'
import { startGoOwner } from './community/go-owner.ts'
import type { Host } from './host.ts'
import { Internet } from './internet.ts'
import { eventually } from './schedule.ts'
import { Tab } from './tab.ts'

const prerequisites = ['network', 'go', 'kubo'] as const
/** How long a link drops its packets, in ms. It outlasts two TTLs, and the time in which a dead connection closes. */
const outage = 75_000
const members = 5

interface MetricJson {
  readonly name: string
  readonly value: string
}

async function list (host: Host, path: string): Promise<readonly MetricJson[]> {
  const text = await host.run(['curl', '-fsS', '--max-time', '30', `http://127.0.0.1:9094${path}`])
  return JSON.parse(text === '' ? 'null' : text) as MetricJson[] | null ?? []
}

/** A visible tab gives its ping a longer life only while it rests. */
const isTabResting = async (host: Host): Promise<boolean> =>
  (await list(host, '/monitor/metrics/ping')).some(({ value }) => value.includes('"phone"') && value.includes('180000'))

describe.runIf(has(...prerequisites))(`a link that silently drops packets${needs(...prerequisites)}`, () => {
  beforeAll(Tab.buildPage, 300_000)

  it('makes no member expire in a mixed cluster with a resting tab', { timeout: 900_000 }, async (context) => {
    const internet = await Internet.create()
    const cluster = new Cluster(internet, 'crdt')
    context.onTestFinished(async () => await cluster.remove())
    context.onTestFailed(() => {
      for (const { name, log } of cluster.daemons) {
        process.stderr.write(`--- log of ${name}\n${log.replaceAll(/^.*restapilog.*\n/gm, '').slice(-3000)}\n`)
      }
    })
    const [one, two] = [await internet.server('one'), await internet.server('two')]
    const [old, go, phone] = [await internet.server('old'), await internet.server('go'), await internet.server('phone')]
    const first = await cluster.startFirst(one.host)
    await cluster.join(two.host, first)
    const released = cluster.daemon(old.host)
    released.programs = await buildRelease('0.6.0')
    await released.start('join', await first.invitation())
    const { cluster: { secret } } = JSON.parse(await first.file('service.json')) as { cluster: { secret: string } }
    await startGoOwner(internet, go.host, secret, `/ip4/${one.ip4}/tcp/9096/p2p/${await first.peerId()}`)
    const tab = await cluster.openTab(phone.host, first)

    const servers = [one, two, old, go].map(({ host }) => host)
    const expectAllOnline = async (): Promise<void> => {
      for (const host of servers) {
        expect(await list(host, '/monitor/metrics/ping'), `pings at ${host.name}`).toHaveLength(members)
      }
    }
    const watch = async (ms: number): Promise<void> => {
      for (const end = performance.now() + ms; performance.now() < end; await sleep(1000)) await expectAllOnline()
    }
    await eventually(expectAllOnline)
    // The first link carries metrics that neighbors no longer forward. The second is the one that the tab joined over.
    for (const site of [two, phone]) {
      await eventually(async () => expect(await isTabResting(go.host), 'the tab rests').toBe(true))
      await internet.cut(one, site)
      await watch(outage)
      if (site === two) expect(await isTabResting(go.host), 'the tab still rests').toBe(true)
      else expect(await tab.health()).toEqual({ online: members, expired: [] })
      await internet.heal()
      await watch(15_000)
    }
    for (const host of servers) {
      const alerts = (await list(host, '/health/alerts')).map(({ name }) => name)
      expect(alerts.filter((name) => ['ping', 'freespace'].includes(name)), `alerts at ${host.name}`).toEqual([])
    }
    expect(await tab.health()).toEqual({ online: members, expired: [] })
    await cluster.verify(await cluster.add(first, 0.1))
  })
})

/** Keeps a cluster with public addresses running until every default timer of up to five minutes has fired. */
import { beforeAll, describe, it } from 'vitest'
import { has, needs } from '../prerequisites.ts'
import { allTimers, scenario } from './scenario.ts'
import { soakMinutes } from './schedule.ts'
import { Tab } from './tab.ts'

describe.runIf(has('network'))(`a long-running cluster${needs('network')}`, () => {
  beforeAll(Tab.buildPage)

  it(
    'replicates between three public hosts, a home peer behind NAT and a browser tab',
    scenario('crdt', async (cluster, internet) => {
      const first = await cluster.startFirst((await internet.server('first')).host)
      for (const name of ['second', 'third']) await cluster.join((await internet.server(name)).host, first)
      await cluster.join(await (await internet.lan('router')).host('home'), first)
      await cluster.openTab(await (await internet.lan('cafe')).host('tab'), first)
      await cluster.checkReplication(soakMinutes === undefined ? 10 : 200)
    }, allTimers)
  )
})

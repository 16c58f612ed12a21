/** An operator who has read no manual, and does only what the text of an alert says. */
import assert from 'node:assert/strict'
import { stripVTControlCharacters } from 'node:util'
import { clientOf } from '../../src/api/client/client-of.ts'
import { historyApi } from '../../src/api/definitions/history.ts'
import type { ActiveAlert, AlertName } from '../../src/features/alerts/types.ts'
import type { Machine } from '../e2e/support/machines.ts'
import type { AgingCluster } from './cluster.ts'
import { waitUntil } from './wait.ts'

const keyOf = ({ name, peer = '' }: ActiveAlert): string => `${name} ${peer}`

export class Operator {
  /** The number of alerts of each name whose instructions were followed. */
  readonly handled = new Map<AlertName, number>()
  readonly #cluster: AgingCluster
  readonly #log: (line: string) => void

  constructor (cluster: AgingCluster, log: (line: string) => void) {
    this.#cluster = cluster
    this.#log = log
  }

  /** Waits until a server has one of these alerts. */
  async expectAlert (expected: readonly AlertName[]): Promise<void> {
    await waitUntil(`no server has the alert ${expected.join(' or ')}`, async () => {
      const names = (await this.#alerts()).map((alert) => alert.name)
      assert(expected.some((name) => names.includes(name)), `the alerts are [${names.join(', ')}]`)
    })
  }

  /** Follows the instructions of each alert once. Rejects unless all alerts then end. */
  async visit (): Promise<void> {
    const followed = new Set<string>()
    for (;;) {
      const alert = await waitUntil('a remedy does not work', async () => {
        const alerts = await this.#alerts()
        const next = alerts.find((each) => !followed.has(keyOf(each)))
        assert(next !== undefined || alerts.length === 0, alerts.map(({ text }) => text).join('\n'))
        return next
      })
      if (alert === undefined) return
      followed.add(keyOf(alert))
      await this.#follow(alert)
    }
  }

  async #alerts (): Promise<readonly ActiveAlert[]> {
    const lists = this.#cluster.running.map(async ({ client }) =>
      await clientOf(historyApi, client.json).activeAlerts()
    )
    return (await Promise.all(lists)).flat()
  }

  async #follow ({ name, peer, text }: ActiveAlert): Promise<void> {
    const cluster = this.#cluster
    this.#log(`alert: ${text}`)
    this.handled.set(name, (this.handled.get(name) ?? 0) + 1)
    const ids = await Promise.all(cluster.servers.map(async ({ id }) => await id()))
    const affected = cluster.servers[ids.indexOf(peer ?? '')]
    if (affected !== undefined && text.includes('Start it again')) {
      if (!cluster.running.includes(affected)) await cluster.start(affected)
      return
    }
    for (const [, , command = ''] of text.matchAll(/(["`])pinswarm (.+?)\1/g)) {
      await this.#run(affected ?? cluster.manager, command)
    }
  }

  /** Runs a command on a terminal, and then the commands that `status` and `invite` print as the next steps. */
  async #run (server: Machine, template: string): Promise<void> {
    const command = template.includes('SIZE')
      ? template.replace('SIZE', String((await server.client.storage()).storageMax * 3n / 2n))
      : template
    this.#log(`${server.name}: pinswarm ${command}`)
    const shown = stripVTControlCharacters(await server.onTerminal(command, 'y\n', /\[y\/n\]/i))
    if (command === 'invite') await this.#cluster.join(shown)
    if (command !== 'status') return
    const steps = /What to do:.*?(?:\r\n\r\n|$)/s.exec(shown)?.[0] ?? ''
    for (const [, next = ''] of steps.matchAll(/^ {4}To .*: pinswarm (.*)$/gm)) await this.#run(server, next)
  }
}

/** Runs a test with real daemons that use the default configuration and timers, each in its own network namespace. */
import type { TestContext } from 'vitest'
import { Cluster, type Consensus } from './cluster.ts'
import { Internet } from './internet.ts'
import { busy, soakMinutes } from './schedule.ts'

/** How many minutes a cluster must run for the five-minute timers in libp2p and pinswarm to fire. */
export const allTimers = 5.25

type Steps = (cluster: Cluster, internet: Internet) => Promise<void>

/**
 * Returns a test that runs `steps` on a new simulated internet. Afterwards, the test keeps the cluster running until
 * its newest daemon has been up for `minutes`. By default, that is long enough for every timer of up to one minute to
 * fire.
 */
export const scenario =
  (consensus: Consensus, steps: Steps, minutes = 1.25) =>
  async ({ onTestFailed, onTestFinished }: TestContext): Promise<void> => {
    const cluster = new Cluster(await Internet.create(), consensus)
    onTestFinished(async () => await cluster.remove())
    onTestFailed(() => {
      for (const { name, log } of cluster.daemons) {
        process.stderr.write(`--- log of ${name}\n${log.replaceAll(/^.*restapilog.*\n/gm, '').slice(-6000)}\n`)
      }
    })
    await busy(async () => await steps(cluster, cluster.internet))
    await cluster.keepRunning(soakMinutes ?? minutes)
    await cluster.stop()
  }

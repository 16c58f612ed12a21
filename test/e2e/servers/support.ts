/** Helpers for the tests that follow the manual with `Machines`. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeEach, onTestFailed } from 'vitest'
import { freePort } from '../../ports.ts'
import { type Machine, Machines } from '../support/machines.ts'

/** Returns the machines that the tests of the calling file share. They are removed after its last test. */
export function sharedMachines (): Machines {
  const machines = new Machines()
  beforeEach(() => onTestFailed(() => machines.printLogs()))
  afterAll(async () => await machines.remove())
  return machines
}

export interface Reply {
  readonly status: number
  readonly text: string
}

export async function replyTo (url: string, init?: RequestInit): Promise<Reply> {
  const response = await fetch(url, init)
  return { status: response.status, text: await response.text() }
}

export interface GatewayMachine extends Machine {
  /** Requests a path from the machine's gateway. It returns the first reply that does not ask to wait for a sync. */
  readonly visit: (path: string) => Promise<Reply>
}

/** Creates a machine with a gateway on loopback, but does not start it. */
export async function createWithGateway (machines: Machines, name: string): Promise<GatewayMachine> {
  const port = await freePort()
  const machine = await machines.create(name, { CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` })
  const visit = async (path: string): Promise<Reply> => {
    for (;; await sleep(100)) {
      const reply = await replyTo(`http://127.0.0.1:${port}${path}`)
      if (!reply.text.includes('still receiving the list of shared content')) return reply
    }
  }
  return { ...machine, visit }
}

/** Kills the daemon, so that it cannot save anything, and starts it again. */
export async function crash (machine: Machine): Promise<void> {
  await machine.stop('SIGKILL')
  await machine.start()
}

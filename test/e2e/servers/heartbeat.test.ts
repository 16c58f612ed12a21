/** Tests the heartbeat of real daemons, and what `status` and `settings show` say about it and about the webhook. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { fastFailureDetection } from '../../processes.ts'
import type { Machine } from '../support/machines.ts'
import { eventually } from '../support/servers.ts'
import { replyTo, sharedMachines } from './support.ts'

const machines = sharedMachines()
const secret = 'k3Yx9Qz7'

const shows = async (machine: Machine, command: string, text: RegExp): Promise<void> =>
  await eventually(async () => expect((await machine.onTerminal(command)).replaceAll(/\s+/g, ' ')).toMatch(text))

test('a server sends its heartbeat only while the files are safe, and says why not', { timeout: 600_000 }, async () => {
  const received: string[] = []
  const receiver = createServer(({ method, url = '' }, response) => {
    received.push(`${method} ${url}`)
    if (url.startsWith('/broken')) response.writeHead(404).end(`no ${url}`)
    else response.end(url.startsWith('/deleted') ? 'OK (not found)' : 'OK')
  }).listen(0, '127.0.0.1')
  onTestFinished(() => receiver.close().closeAllConnections())
  await once(receiver, 'listening')
  const origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
  const receives = async (path: string): Promise<void> =>
    await eventually(async () => expect(received).toContain(`GET ${path}`))

  // The grace period also sets how long a server reuses the report of another one.
  const timers = { ...fastFailureDetection, CLUSTER_REPLICATION_GRACEPERIOD: '2m' }
  const a = await machines.create('a', { ...timers, IPFS_CLUSTER_LOG_LEVEL: 'debug' })
  const b = await machines.create('b', { ...timers, CLUSTER_HEARTBEATURL: `${origin}/variable` })
  const c = await machines.create('c', timers)
  await a.start()
  for (const other of [b, c]) await other.start('join', await a.invite())
  await eventually(async () => expect(await a.servers()).toBe(3))
  await a.add('file', '--copies 3')
  await shows(a, 'status', /This machine sends its alerts to nobody.*pinswarm settings set webhook=URL/)
  expect(await a.pinswarm('status --summary')).not.toContain('webhook')

  await a.pinswarm(`settings set heartbeat=${origin}/deleted/${secret} webhook=${origin}/broken/${secret}`)
  await shows(a, 'status', /cannot send its heartbeat, .* does not exist.*pinswarm settings set heartbeat=URL/)
  await a.pinswarm(`settings set heartbeat=${origin}/api/push/${secret}?status=up&msg=OK&ping=`)
  await receives(`/api/push/${secret}?status=up&msg=OK&ping=`)
  await receives('/variable')
  await shows(a, 'settings show', /heartbeat http:\/\/127\.0\.0\.1:\d+\/… Last sent/)
  await shows(a, 'status', /MACHINE(?!.*Monitoring)/)

  await c.stop('SIGKILL')
  await shows(a, 'status', /cannot deliver its alerts, .* 404.*withholds its heartbeat, because 1 item has too few/)
  // A new URL is due at once, so its state shows the decision about its first request.
  await a.pinswarm(`settings set heartbeat=${origin}/later/${secret}`)
  await shows(a, 'settings show', /Withheld, because 1 item has too few copies\. Not sent yet/)
  expect(received).not.toContain(`GET /later/${secret}`)
  await c.start()
  await receives(`/later/${secret}`)

  await a.pinswarm('peers rm --revoke b')
  await shows(b, 'settings show', /Withheld, because this machine has lost its access/)

  const { text } = await replyTo(`${a.url}/settings`)
  expect(JSON.parse(text)).toMatchObject({ values: { heartbeat_url: '…' } })
  const history = await a.pinswarm('health history')
  expect(history).toContain('Set the heartbeat')
  expect([text, history, await a.pinswarm('--enc json settings show'), a.log()].join()).not.toContain(secret)
  expect(await a.pinswarm('settings set heartbeat=off')).toMatch(/^heartbeat +off\nupload/m)
})

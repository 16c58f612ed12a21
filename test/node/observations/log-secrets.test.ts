/** Checks that the debug log and the responses of a daemon contain no secret, password, token or key. */
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { endpoints } from '../../../src/api/api.ts'
import { freePort } from '../../ports.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess, run } from '../../processes.ts'
import { sendRequest } from '../http/send-request.ts'

/** Returns the listen address from the peer's log. */
function addressOf (peer: PeerProcess | undefined): string {
  const listening = /\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\/\w+/.exec(peer?.log() ?? '')?.[0]
  if (listening === undefined) throw new Error('no listen address in the log')
  return listening
}

test('never exposes secrets in logs or responses, for any endpoint and credentials', async () => {
  const secret = randomBytes(32).toString('hex')
  const password = `pass ${randomBytes(9).toString('hex')}`
  const pinsvc = await freePort()
  const settings = {
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: `ana:${password}`,
    CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS: `ana:${password}`,
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${pinsvc}`,
    IPFS_CLUSTER_LOG_LEVEL: 'debug'
  }
  const peers: PeerProcess[] = []
  for (const name of ['one', 'two']) {
    const peer = await createPeerProcess({
      name,
      secret,
      ipfs: 'helia',
      env: name === 'one' ? settings : { IPFS_CLUSTER_LOG_LEVEL: 'debug' }
    })
    peers.push(peer)
    onTestFinished(async () => {
      await peer.stop()
      await peer.remove()
    })
    await peer.start(peers.length === 1 ? [] : ['--bootstrap', addressOf(peers[0])])
  }
  const [one, two] = peers
  if (one === undefined || two === undefined) throw new Error('expected two peers')
  const { private_key: key } = JSON.parse(await readFile(join(one.folder, 'identity.json'), 'utf8')) as {
    private_key: string
  }
  const created = await run('ipfs-cluster-service', ['token', 'create', '--scope', 'read', 'bob'], { env: one.env })
  const scoped = created.stdout.toString().trim()
  expect(created.code, created.stderr).toBe(0)
  const target = { host: '127.0.0.1', port: Number(new URL(one.base).port) }
  const basic = `Basic ${btoa(`ana:${password}`)}`
  const { token } = JSON.parse(
    (await sendRequest(target, false, { method: 'POST', path: '/token', headers: { authorization: basic } })).text
  ) as { token: string }

  let responses = ''
  for (const authorization of [
    basic,
    basic.slice(0, -6),
    `Bearer ${token}`,
    `Bearer ${token}x`,
    `Bearer ${scoped}`,
    `Bearer ${scoped}x`,
    `Token ${scoped}`,
    `Basic ${btoa(`${scoped}:`)}`
  ]) {
    for (const [method, pattern] of endpoints) {
      if (['/events', '/invite', '/token'].includes(pattern)) continue
      const path = pattern.replaceAll(/:(?:path|namespace)\{[^}]*\}/g, 'ipfs').replaceAll(/:\w+/g, 'nonsense')
      responses += (await sendRequest(target, false, {
        method,
        path,
        headers: { authorization },
        body: method === 'POST' ? '{' : undefined
      })).text
    }
    for (const method of ['GET', 'POST']) {
      responses += (await sendRequest({ host: '127.0.0.1', port: pinsvc }, false, {
        method,
        path: '/pins',
        headers: { authorization },
        body: method === 'POST' ? '{' : undefined
      })).text
    }
  }
  for (const host of [one.host, one.host.replace(/\d+$/, String(pinsvc))]) {
    responses += (await run('ipfs-cluster-ctl', [
      '--debug',
      '--host',
      host,
      '--force-http',
      '--basic-auth',
      `ana:${password}`,
      'id'
    ])).stderr
  }
  await peers[1]?.stop()
  await one.stop()

  const text = responses + one.log() + two.log()
  for (const line of ['"POST /token HTTP/1.1" 200', 'pinsvcapilog', ' - ana [']) expect(one.log()).toContain(line)
  for (const each of [
    secret,
    password,
    btoa(`ana:${password}`),
    encodeURIComponent(password),
    token,
    token.split('.')[2] ?? '',
    scoped,
    scoped.slice('pwt_0123456789abcdef_'.length),
    key,
    key.slice(8, 48)
  ]) {
    expect(each.length).toBeGreaterThan(8)
    expect(text.includes(each), `${text.slice(Math.max(0, text.indexOf(each) - 200), text.indexOf(each) + 20)}`).toBe(
      false
    )
  }
})

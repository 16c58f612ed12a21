/**
 * Tests wildcard HTTP listen addresses. The tests run in a separate network namespace, so that other hosts cannot reach
 * the listeners.
 */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { hasNamespaces, inNamespace } from '../../namespace.ts'

const library = join(import.meta.dirname, '../../../node/http/listen.ts')

/**
 * Listens on the addresses, and returns the loopback addresses (127.0.0.1, ::1) at which port 9094 accepts a
 * connection.
 */
const reachedBy = (...addresses: readonly string[]): unknown => {
  const [program, ...args] = inNamespace([
    process.execPath,
    '--input-type=module',
    '-e',
    `
    import { once } from 'node:events'
    import { connect, createServer } from 'node:net'
    import { listen, listenOptions } from ${JSON.stringify(library)}
    const addresses = ${JSON.stringify(addresses)}
    for (const address of addresses) await listen(createServer(), await listenOptions(address, 'key', addresses), 'key')
    const reached = []
    for (const host of ['127.0.0.1', '::1']) {
      const socket = connect({ host, port: 9094 })
      if (await once(socket, 'connect').then(() => true, () => false)) reached.push(host)
    }
    console.log(JSON.stringify(reached))
    process.exit()`
  ])
  const { stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' })
  return stdout === '' ? stderr : JSON.parse(stdout)
}

test.skipIf(!hasNamespaces || !existsSync('/proc/net/if_inet6'))(
  'an IPv6 wildcard also accepts IPv4 unless an IPv4 address uses the same port [skipped where absent: unshare, ip, IPv6]',
  () => {
    expect(reachedBy('/ip6/::/tcp/9094')).toEqual(['127.0.0.1', '::1'])
    expect(reachedBy('/ip6/::/tcp/9094', '/ip4/127.0.0.1/tcp/9095')).toEqual(['127.0.0.1', '::1'])
    expect(reachedBy('/ip4/0.0.0.0/tcp/9094', '/ip6/::/tcp/9094')).toEqual(['127.0.0.1', '::1'])
    expect(reachedBy('/ip6/::/tcp/9094', '/ip4/0.0.0.0/tcp/9094')).toEqual(['127.0.0.1', '::1'])
    expect(reachedBy('/ip4/0.0.0.0/tcp/9094')).toEqual(['127.0.0.1'])
  }
)

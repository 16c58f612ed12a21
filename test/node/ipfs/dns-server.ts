/** A mock DNS server for TXT records. As a program, it serves the records in its JSON argument on 127.0.0.1:53. */
import type { Socket } from 'node:dgram'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'

/** The TXT records of each name, or the response code of its failure. */
export type Zone = Readonly<Record<string, readonly string[] | number>>

const nameError = 3

function respond (query: Buffer, zone: Zone): Buffer {
  const labels: string[] = []
  let at = 12
  for (let length; (length = query.readUInt8(at++)) > 0; at += length) {
    labels.push(query.toString('ascii', at, at + length))
  }
  const found = zone[labels.join('.').toLowerCase()] ?? nameError
  const [code, records] = typeof found === 'number' ? [found, []] : [0, found]
  const answers = records.flatMap((text) => {
    // A record consists of strings, which the client must join. libp2p does not do that for `dnsaddr` records.
    const data = (text.match(/^dnsaddr=.*|.{1,40}/g) ?? []).flatMap((part) => [part.length, ...Buffer.from(part)])
    return [0xc0, 12, 0, 16, 0, 1, 0, 0, 0, 0, 0, data.length, ...data]
  })
  const header = [...query.subarray(0, 2), 0x81, 0x80 + code, 0, 1, 0, records.length, 0, 0, 0, 0]
  return Buffer.from([...header, ...query.subarray(12, at + 4), ...answers])
}

export async function startDnsServer (zone: Zone, port = 0): Promise<Socket> {
  const socket = createSocket('udp4', (query, from) => socket.send(respond(query, zone), from.port, from.address))
  await once(socket.bind(port, '127.0.0.1'), 'listening')
  return socket
}

if (import.meta.main) {
  await startDnsServer(JSON.parse(process.argv[2] ?? '{}') as Zone, 53)
  process.stdout.write('ready\n')
}

/**
 * Measures an editor that saves one name again and again on one daemon, while another client watches it. Needs Linux.
 *
 * node test/bench/components/saves.ts [SAVES]
 */
import { randomBytes } from 'node:crypto'
import { ClusterClient, type Transport, webTransport } from '../../../src/api/client.ts'
import { createPeerProcess } from '../../processes.ts'
import { cpuTime, untilIdle } from '../process/proc.ts'

const [saves = 1000] = process.argv.slice(2).map(Number)
const savesPerRow = 100

const peer = await createPeerProcess({ name: 'server', secret: randomBytes(32).toString('hex'), ipfs: 'helia' })

/** Returns a client, and the number of bytes in the response bodies that it has received. */
function countingClient (): { readonly client: ClusterClient, bytes: number } {
  const transport: Transport = async (request) => {
    const response = await webTransport()(request)
    const body = async function* (): AsyncGenerator<Uint8Array> {
      for await (const chunk of response.body) {
        counter.bytes += chunk.length
        yield chunk
      }
    }
    return { ...response, body: body() }
  }
  const counter = { client: new ClusterClient({ url: peer.base, transport }), bytes: 0 }
  return counter
}

try {
  await peer.start()
  const [editor, watcher] = [countingClient(), countingClient()]
  const states = watcher.client.names.watch('note')[Symbol.asyncIterator]()
  await states.next()
  for (let saved = 0; saved < saves;) {
    await untilIdle(peer.pid())
    const start = cpuTime(peer.pid())
    editor.bytes = watcher.bytes = 0
    for (const end = saved + savesPerRow; saved < end; saved++) {
      await editor.client.names.update('note', () => `text ${saved}`, { keep: 1 })
      await states.next()
    }
    await untilIdle(peer.pid())
    const each = (total: number): string => (total / savesPerRow).toFixed(0)
    const milliseconds = each(1000 * (cpuTime(peer.pid()) - start))
    console.log(
      `up to ${saved} versions, per save: ${milliseconds} ms of CPU time on the server,`,
      `${each(watcher.bytes)} bytes to the watcher, ${each(editor.bytes)} bytes to the editor`
    )
  }
  await states.return?.()
} finally {
  await peer.stop()
  await peer.remove()
}

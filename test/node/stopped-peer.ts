/** Starts a peer with every listener enabled, stops it, and prints the resources that are still active. */
import { createNodePeer } from '../../node/peer.ts'

const loopback = '/ip4/127.0.0.1/tcp/0'
const peer = await createNodePeer({
  folder: process.argv[2],
  environment: {
    CLUSTER_LISTENMULTIADDRESS: `${loopback},${loopback}/ws,/ip4/127.0.0.1/udp/0/webrtc-direct`,
    CLUSTER_MDNSINTERVAL: '0s',
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: loopback,
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: loopback,
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: loopback,
    CLUSTER_METRICS_ENABLESTATS: 'true',
    CLUSTER_METRICS_PROMETHEUSENDPOINT: loopback
  }
})
await peer.start()
await peer.ready()
for await (const { name } of peer.add([{ kind: 'file', path: 'hello.txt', content: new Blob(['hello']).stream() }])) {
  process.stdout.write(`${name}\n`)
}
await peer.stop()
// Leave standard streams and finishing callbacks out of the list, because they do not keep the process alive.
setImmediate(() => {
  process.stdout.write(
    `left: ${
      process.getActiveResourcesInfo().filter((name) =>
        !['PipeWrap', 'TTYWrap', 'Immediate', 'FSReqCallback'].includes(name)
      ).join(', ')
    }\n`
  )
})

/** Which protector guards the private swarm. */

// @libp2p/pnet 3.0.27 dies or stalls under bulk load. Its cipher has one wasm memory, which grows until it is
// exhausted, and it puts a whole write buffer into one WebSocket message. When a release passes
// test/node/transport/bulk.test.ts, change this line to: export { pnetProtector as connectionProtector } from
// './pnet.ts'. But the library takes one secret only, and changing the cluster secret needs several.
export { pskProtector as connectionProtector } from './psk.ts'

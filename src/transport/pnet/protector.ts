/** Selects the connection protector for the private network. */

// Under bulk load, @libp2p/pnet 3.0.27 crashes or stalls: its cipher's single WebAssembly memory grows until it is
// exhausted, and it sends a whole write buffer as one WebSocket message. Once a release passes
// test/node/transport/bulk.test.ts, `pnetProtector` from ./library-protector.ts can be exported here instead. However,
// the library accepts only one secret, and secret rotation needs several.
export { pskProtector as connectionProtector } from './psk.ts'

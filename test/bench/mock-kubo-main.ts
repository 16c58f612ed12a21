/**
 * Runs the mock kubo as a program, so that the compared servers use the same fast IPFS backend.
 * `node test/bench/mock-kubo-main.ts PORT` prints its port once it is listening (0 picks any port).
 */
import type { AddressInfo } from 'node:net'
import { mockKubo } from '../kubo/mock.ts'

const { server } = mockKubo()
server.listen(Number(process.argv[2] ?? 0), '127.0.0.1', () => {
  console.log((server.address() as AddressInfo).port)
})

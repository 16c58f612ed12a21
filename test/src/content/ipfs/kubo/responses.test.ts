import { expect, it } from 'vitest'
import {
  decodeDagStat,
  decodeExchange,
  decodeId,
  decodePinProgress,
  decodeRepoStat
} from '../../../../../src/content/ipfs/kubo/responses.ts'
import { testPeer } from '../../../../contract/values.ts'

it('decodes the largest uint64, which JSON.parse rounds up', () => {
  expect(decodeRepoStat(JSON.parse('{"RepoSize":5,"StorageMax":18446744073709551615}')))
    .toEqual({ repoSize: 5n, storageMax: 2n ** 64n - 1n })
})

it.each([Infinity, -1])('does not accept the value %d as a size or block count', (number) => {
  expect(() => decodeRepoStat({ RepoSize: number, StorageMax: 1 })).toThrow('IPFS response has no valid RepoSize field')
  expect(() => decodeExchange({ BlocksReceived: number })).toThrow('IPFS response has no valid BlocksReceived field')
  expect(decodePinProgress({ Progress: number, Bytes: number })).toEqual({ done: false, blocks: 0, bytes: undefined })
  expect(decodeDagStat({ DagStats: [{ Size: number }], UniqueBlocks: number })).toEqual({ bytes: 0, isLast: false })
})

it('omits addresses that cannot be sent to other peers', () => {
  const { addresses } = decodeId({
    ID: String(testPeer(1)),
    Addresses: ['/new/1', '/onion/a', 7, '/ip4/1.2.3.4/tcp/1']
  })
  expect(addresses.map(String)).toEqual(['/ip4/1.2.3.4/tcp/1'])
})

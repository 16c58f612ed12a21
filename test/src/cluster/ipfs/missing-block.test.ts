import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { withMembers } from '../../../../src/content/ipfs/kubo/member-fetch.ts'
import { rawBlock } from '../../../contract/ipfs-connector.ts'
import { testCid } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'

it('reads a missing block from other peers even if kubo cannot tell whether its root is pinned', async () => {
  const { cid, bytes } = await rawBlock('elsewhere')
  const kubo = new MemoryConnector()
  kubo.fail('pinStatus', new Error('pin/ls failed'))
  const members = { fetchNow: async () => bytes, fetch: async () => bytes }
  const connector = withMembers({ connector: kubo, members, logger: silentLogger })
  expect(await connector.blockGetLocal(cid, { root: testCid(1) })).toBeUndefined()
  expect(await connector.blockGet(cid, { root: testCid(2) })).toEqual(bytes)
})

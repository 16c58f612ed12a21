/** Checks that exceeding a limit from docs/reference/limits.md produces an error that states the limit. */
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import { folderAt } from '../../../node/folder/folder.ts'
import { changeTokens, readTokens } from '../../../node/folder/tokens.ts'
import { createApi } from '../../../src/api/api.ts'
import { newToken } from '../../../src/api/auth/tokens.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { localTransport } from '../../../src/api/client/requests/transport.ts'
import { collect } from '../../contract/values.ts'
import { runningCluster } from '../../src/cluster/test-cluster.ts'
import { temporaryFolder } from '../temporary-folder.ts'

test('reports the limit for an oversized link target, file name, block or pin', async () => {
  const client = new ClusterClient({ transport: localTransport(createApi((await runningCluster(1)).at(0).peer)) })
  const content = new Uint8Array(1)
  await expect(collect(client.add([{ kind: 'symlink', path: 'a', target: 'x'.repeat(4097) }]))).rejects.toThrow(
    '4096 characters'
  )
  await expect(collect(client.add([{ kind: 'file', path: 'x'.repeat(17_000), content }]))).rejects.toThrow(
    '16384 bytes'
  )
  const header = dagCbor.encode({ version: 1, roots: [CID.parse('bafkqaaa')] })
  // A CAR section that declares a length of 8 MiB.
  const car = Uint8Array.of(header.length, ...header, 0x80, 0x80, 0x80, 0x04)
  await expect(collect(client.add([{ kind: 'file', path: 'a', content: car }], { format: 'car' }))).rejects.toThrow(
    '4194304 bytes'
  )
  await expect(client.pin('bafkqaaa', { name: 'x'.repeat(2 ** 20) })).rejects.toThrow('1044480 bytes')
})

test('refuses to store more tokens than the limit, and keeps the existing ones readable', async () => {
  const path = await temporaryFolder()
  const folder = folderAt(path)
  const { record } = await newToken({ owner: 'ana', scopes: ['read'] }, Date.now(), undefined)
  await changeTokens(folder, () => [record])
  await expect(changeTokens(folder, () => Array.from({ length: 10_001 }, () => record))).rejects.toThrow('10000')
  expect(await readTokens(folder)).toHaveLength(1)
})

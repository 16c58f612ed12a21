/** Tests the text that a peer with `network: "public"` prints at its start. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { publicNetworkNotice } from '../../../../node/ipfs/public/notice.ts'
import { defaultsOf } from '../../../../src/config/schema/schema.ts'
import type { HeliaConfig } from '../../../../src/config/sections/helia.ts'
import { heliaSchema } from '../../../../src/config/sections/helia.ts'

const notice = (settings: Partial<HeliaConfig>): string =>
  publicNetworkNotice({ ...defaultsOf(heliaSchema), ...settings }).join('\n')

it('says that pins are announced only if the peer joins the DHT', () => {
  const bootstrap = [multiaddr('/ip4/203.0.113.7/tcp/4001')]
  expect(notice({ bootstrap })).toContain('Nothing is announced')
  expect(notice({ announce: true, bootstrap })).toContain('These files are announced')
  expect(notice({ announce: true, bootstrap: [] })).toContain('bootstrap is empty')
})

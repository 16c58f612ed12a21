/** Tests the parsers of `import-kubo`: for the address of kubo's API, and for the responses that only it reads. */
import { expect, test } from 'vitest'
import { UsageError } from '../../../../../node/commands/ctl/command.ts'
import { apiOrigin } from '../../../../../node/commands/ctl/import-kubo/api-address.ts'
import { DecodeError } from '../../../../../src/base/errors.ts'
import {
  decodeBlockSize,
  decodeKeyList,
  decodeNamePath,
  decodeRef
} from '../../../../../src/content/ipfs/kubo/responses.ts'
import { seededRandom } from '../../../../doubles/random.ts'

const socket = 'http+unix://%2Frun%2FIpfs%2Fapi.sock'
const addresses = [
  ['/ip4/127.0.0.1/tcp/5001', 'http://127.0.0.1:5001'],
  ['/dns4/kubo.example/tcp/443/https', 'https://kubo.example:443'],
  ['localhost:5001', 'http://localhost:5001'],
  ['[::1]:5001', 'http://[::1]:5001'],
  ['http://127.0.0.1:5001/api/v0/', 'http://127.0.0.1:5001'],
  ['https://kubo.example/rpc', 'https://kubo.example/rpc'],
  ['/run/Ipfs/api.sock', socket],
  ['/unix/run/Ipfs/api.sock', socket],
  ['/unix/%2Frun%2FIpfs%2Fapi.sock', socket],
  ['unix:///run/Ipfs/api.sock', socket]
] as const

test.for(addresses)('the address %s has the origin %s', ([address, origin]) => {
  expect(apiOrigin(address)).toBe(origin)
})

test.for(['kubo', '5001', 'ftp://host:21', 'host:99999', '/ip4/127.0.0.1', 'http://user:hunter2@host:5001'])(
  'the address %s is refused, and is not repeated in the error',
  (address) => {
    expect(() => apiOrigin(address)).toThrow(/^(?!.*hunter2).*must look like/)
  }
)

/** Replaces a few characters of a text. */
function mutated (text: string, random: () => number): string {
  const pick = (from: string): number => Math.floor(random() * from.length)
  const [at, characters] = [pick(text), '/:%@[]"01aQk- ']
  return text.slice(0, at) + characters.charAt(pick(characters)) + text.slice(at + Math.floor(random() * 4))
}

test('a changed address or response is parsed, or refused with the expected error', () => {
  const responses = [
    [decodeKeyList, { Keys: [{ Name: 'self', Id: 'k51qzi5uqu5dhiuvg4mwseqdnamu1uif70ueelgzmub0dunaunikte9y8zfo3c' }] }],
    [decodeNamePath, { Path: '/ipfs/bafkqaaa' }],
    [decodeRef, { Ref: 'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn', Err: '' }],
    [decodeBlockSize, { Size: 1234 }]
  ] as const
  const attempt = (
    seed: number,
    parse: () => unknown,
    allowed: ReadonlyArray<new (message: string) => Error>
  ): void => {
    try {
      parse()
    } catch (error) {
      expect(allowed.some((type) => error instanceof type), `seed ${seed}: ${String(error)}`).toBe(true)
    }
  }
  for (let seed = 0; seed < 200; seed++) {
    const random = seededRandom(seed)
    for (const [address] of addresses) attempt(seed, () => new URL(apiOrigin(mutated(address, random))), [UsageError])
    for (const [decode, response] of responses) {
      attempt(seed, () => decode(JSON.parse(mutated(JSON.stringify(response), random))), [DecodeError, SyntaxError])
    }
  }
})

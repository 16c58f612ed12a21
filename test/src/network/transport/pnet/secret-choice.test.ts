/**
 * Checks that during secret rotation, a peer with the old and the new secret accepts peers that have only one of them.
 */
import type { MultiaddrConnection } from '@libp2p/interface'
import { multiaddrConnectionPair } from '@libp2p/utils'
import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import { KeyStream } from '../../../../../src/network/transport/pnet/key-stream.ts'
import { pskProtector } from '../../../../../src/network/transport/pnet/psk.ts'
import { dialWithSecrets, opening, SecretChoice } from '../../../../../src/network/transport/pnet/secret-choice.ts'
import { pnetProtector } from './library-protector.ts'

const secret = (fill: number): Uint8Array => new Uint8Array(32).fill(fill)
const [older, old, next, foreign] = [secret(1), secret(2), secret(3), secret(4)]
const nonce = new Uint8Array(24).fill(9)
const enciphered = (by: Uint8Array, bytes = opening): Uint8Array => new KeyStream(by, nonce).xor(bytes)

describe('SecretChoice', () => {
  it('identifies the secret once the whole multistream header has arrived, however it is chunked', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(older, old, next),
        fc.array(fc.integer({ min: 0, max: 7 }), { minLength: 1, maxLength: 60 }),
        fc.uint8Array({ maxLength: 50 }),
        (used, sizes, rest) => {
          const bytes = enciphered(used, Uint8Array.from([...opening, ...rest]))
          const choice = new SecretChoice([next, old, older], nonce)
          let at = 0
          for (const size of [...sizes, bytes.length]) {
            const result = choice.push(bytes.subarray(at, at + size))
            at = Math.min(at + size, bytes.length)
            if (at < opening.length) {
              expect(result.state).toBe('open')
            } else {
              expect(result).toEqual({ state: 'found', secret: used })
              return
            }
          }
        }
      )
    )
  })

  it('reports that no secret matches as soon as a received byte rules out all of them', async () => {
    await fc.assert(fc.property(fc.uint8Array({ minLength: 1, maxLength: 64 }), (bytes) => {
      const fits = [next, old].some((each) =>
        enciphered(each).subarray(0, bytes.length).every((byte, index) => byte === bytes[index])
      )
      const result = new SecretChoice([next, old], nonce).push(bytes)
      expect(result.state === 'none').toBe(!fits)
    }))
    const broken = enciphered(old)
    broken[19] = (broken[19] ?? 0) ^ 1
    const choice = new SecretChoice([next, old], nonce)
    expect(choice.push(broken.subarray(0, 19)).state).toBe('open')
    expect(choice.push(broken.subarray(19)).state).toBe('none')
    expect(new SecretChoice([next, old], nonce).push(enciphered(foreign)).state).toBe('none')
  })
})

describe('dialing with several secrets', () => {
  it('tries the next secret only after a refusal', async () => {
    const tried: Uint8Array[] = []
    expect(
      await dialWithSecrets([next, old, older], async (attempt) => {
        if (attempt === undefined) throw new Error('expected a dial attempt with a secret')
        tried.push(attempt.secret)
        attempt.refused = attempt.secret !== old
        if (attempt.refused) throw new Error('refused')
        return await Promise.resolve('there')
      }, undefined)
    ).toBe('there')
    expect(tried).toEqual([next, old])
    let dials = 0
    await expect(dialWithSecrets([next, old], async () => {
      dials++
      return await Promise.reject(new Error('nobody listens'))
    }, undefined)).rejects.toThrow('nobody listens')
    expect(dials).toBe(1)
  })

  it('stops after an abort or after the last secret', async () => {
    const refusing = vi.fn(async (attempt: { refused: boolean } | undefined): Promise<never> => {
      if (attempt !== undefined) attempt.refused = true
      return await Promise.reject(new Error('refused'))
    })
    await expect(dialWithSecrets([next, old], refusing, AbortSignal.abort())).rejects.toThrow('refused')
    expect(refusing).toHaveBeenCalledTimes(1)
    await expect(dialWithSecrets([next, old], refusing, undefined)).rejects.toThrow('refused')
    expect(refusing).toHaveBeenCalledTimes(3)
  })
})

interface Side {
  readonly secret: Uint8Array
  readonly previous?: readonly Uint8Array[]
  readonly library?: boolean
}

/** Connects a dialer and a listener with the given secrets, and records what they receive and report. */
async function connectPair (dialler: Side, listener: Side) {
  const [near, far] = multiaddrConnectionPair()
  const reports: string[] = []
  const protect = ({ library, ...side }: Side, connection: MultiaddrConnection) =>
    (library === true ? pnetProtector : pskProtector)({
      ...side,
      onDifferentSecret: (_, direction) => {
        reports.push(`different, ${direction}`)
      },
      onPreviousSecret: (_, direction) => {
        reports.push(`previous, ${direction}`)
      }
    })().protect(connection)
  const [one, other] = await Promise.all([protect(dialler, near), protect(listener, far)])
  const at = { one: '', other: '' }
  one.addEventListener('message', ({ data }) => {
    at.one += new TextDecoder().decode(data.subarray())
  })
  other.addEventListener('message', ({ data }) => {
    at.other += new TextDecoder().decode(data.subarray())
  })
  return { one, other, at, reports }
}

const header = new TextDecoder().decode(opening)

describe.each(
  [
    ['the new and the old secret', { secret: next, previous: [old] }, { secret: next, previous: [old] }, []],
    ['the old secret', { secret: old }, { secret: next, previous: [old] }, ['previous, inbound']],
    ['the old secret and @libp2p/pnet', { secret: old, library: true }, { secret: next, previous: [old] }, [
      'previous, inbound'
    ]],
    ['an older secret', { secret: older }, { secret: next, previous: [old, older] }, ['previous, inbound']],
    ['only the new secret', { secret: next }, { secret: next, previous: [old] }, []]
  ] as const
)('a listener with several secrets, dialed by a peer with %s', (_, dialler, listener, reports) => {
  it('accepts the connection and responds with the same secret', async () => {
    const pair = await connectPair(dialler, listener)
    pair.one.send(opening.subarray(0, 5))
    pair.one.send(opening.subarray(5))
    pair.one.send(new TextEncoder().encode('hello'))
    // Send the listener's multistream header right away, because a Go listener does not wait for the dialer's header.
    pair.other.send(opening)
    pair.other.send(new TextEncoder().encode('welcome'))
    await vi.waitFor(() => {
      expect(pair.at).toEqual({ one: `${header}welcome`, other: `${header}hello` })
    })
    expect(pair.reports).toEqual(reports)
  })
})

it('refuses an unknown or missing secret, and reports it once', async () => {
  const pair = await connectPair({ secret: foreign }, { secret: next, previous: [old] })
  pair.one.send(opening)
  await vi.waitFor(() => {
    expect([pair.one.status, pair.other.status]).not.toContain('open')
  })
  expect(pair.reports.filter((line) => line.endsWith('inbound'))).toEqual(['different, inbound'])

  const [near, far] = multiaddrConnectionPair()
  const reports: string[] = []
  const protecting = pskProtector({
    secret: next,
    previous: [old],
    onDifferentSecret: (_, direction) => {
      reports.push(direction)
    }
  })().protect(far)
  near.send(opening)
  near.send(new TextEncoder().encode('\u0007/noise\n'))
  await protecting
  await vi.waitFor(() => {
    expect(far.status).not.toBe('open')
  })
  expect(reports).toEqual(['inbound'])
})

import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import * as fc from 'fast-check'
import { beforeAll, expect, it } from 'vitest'
import type { ProofComponents, ProofFrame } from '../../../../../src/network/transport/webrtc/member-proof.ts'
import {
  decodeProofFrame,
  encodeProofFrame,
  MemberProof
} from '../../../../../src/network/transport/webrtc/member-proof.ts'

let alice: PeerId
let bob: PeerId
let mallory: PeerId
beforeAll(async () => {
  ;[alice, bob, mallory] = await Promise.all(
    [1, 2, 3].map(async () => peerIdFromPrivateKey(await generateKeyPair('Ed25519')))
  ) as [PeerId, PeerId, PeerId]
})

const secret = new Uint8Array(32).fill(7)
const random = (): Uint8Array => crypto.getRandomValues(new Uint8Array(32))
const channel = { dialler: 'AA:01', listener: 'BB:02' }
const dialler = (other: Partial<ProofComponents> = {}): MemberProof =>
  new MemberProof({ secret, role: 'dialler', self: alice, remote: bob, nonce: random(), channel, ...other })
const listener = (other: Partial<ProofComponents> = {}): MemberProof =>
  new MemberProof({ secret, role: 'listener', self: bob, remote: alice, nonce: random(), channel, ...other })

/**
 * Relays encoded frames between both sides until neither has more to send. Returns the number of frames that each side
 * sent.
 */
function exchange (one: MemberProof, other: MemberProof): readonly number[] {
  const sent = [0, 0]
  let frames: readonly ProofFrame[] = [one.opening]
  for (let turn = 1; frames.length > 0; turn++) {
    const side = turn % 2 === 1 ? other : one
    const by = turn % 2 === 1 ? 0 : 1
    sent[by] = (sent[by] ?? 0) + frames.length
    frames = frames.flatMap((frame) => side.receive(decodeProofFrame(encodeProofFrame(frame))))
  }
  return sent
}

it('authenticates both sides with two frames each', () => {
  const [one, other] = [dialler(), listener()]
  expect(exchange(one, other)).toEqual([2, 2])
  expect([one.done, other.done]).toEqual([true, true])
})

it('during secret rotation, a listener accepts either secret and replies with a proof for the same secret', () => {
  const next = new Uint8Array(32).fill(9)
  for (const used of [secret, next]) {
    const [one, other] = [dialler({ secret: used }), listener({ secret: next, others: [secret] })]
    expect(exchange(one, other)).toEqual([2, 2])
    expect([one.done, other.done]).toEqual([true, true])
  }
  const [one, other] = [dialler({ secret: new Uint8Array(32).fill(8) }), listener({ secret: next, others: [secret] })]
  expect(() => exchange(one, other)).toThrow(expect.objectContaining({ name: 'DifferentSecretError' }))
  expect(other.done).toBe(false)
})

it('tolerates a repeated nonce, and sends nothing after the last proof', () => {
  const [one, other] = [dialler(), listener()]
  const [response] = other.receive(one.opening)
  const [again] = other.receive(one.opening)
  expect(again).toEqual(response)
  if (response === undefined) throw new Error('expected a response')
  const [proof] = one.receive(response)
  expect(one.receive(response)).toEqual([])
  if (proof === undefined) throw new Error('no proof')
  const [last] = other.receive(proof)
  if (last === undefined) throw new Error('expected the listener’s proof')
  expect(one.receive(last)).toEqual([])
  expect([one.done, other.done]).toEqual([true, true])
})

it.each([
  ['a different secret', () => ({ secret: new Uint8Array(32).fill(8) })],
  ['a different local peer ID', () => ({ self: mallory })],
  ['a different remote peer ID', () => ({ remote: mallory })],
  ['a different local certificate', () => ({ channel: { ...channel, listener: 'CC:03' } })],
  ['a different remote certificate', () => ({ channel: { ...channel, dialler: 'CC:03' } })]
])('refuses %s', (_, difference) => {
  const other = listener(difference())
  expect(() => exchange(dialler(), other)).toThrow(expect.objectContaining({ name: 'DifferentSecretError' }))
  expect(other.done).toBe(false)
})

it('a dialer without the secret is refused and never receives a proof', () => {
  const other = listener()
  const stranger = dialler({ secret: random() })
  const frames = other.receive(stranger.opening).flatMap((frame) => stranger.receive(frame))
  expect(frames.map(({ kind }) => kind)).toEqual(['proof'])
  expect(() => frames.flatMap((frame) => other.receive(frame))).toThrow(
    expect.objectContaining({ name: 'DifferentSecretError' })
  )
})

it('rejects frames that are relayed to another peer or reflected to the sender', () => {
  // Mallory relays frames between Alice and Bob, who both see Mallory's peer ID.
  const [one, other] = [dialler({ remote: mallory }), listener({ remote: mallory })]
  expect(() => exchange(one, other)).toThrow(expect.objectContaining({ name: 'DifferentSecretError' }))
  const mirror = dialler()
  expect(() => mirror.receive(mirror.opening)).toThrow(expect.objectContaining({ name: 'MemberProofError' }))
})

it('rejects an early or repeated proof, a changed nonce and too many frames', () => {
  const proof: ProofFrame = { kind: 'proof', body: random() }
  const nonce = (): ProofFrame => ({ kind: 'nonce', body: random() })
  const refused = expect.objectContaining({ name: 'MemberProofError' }) as Error
  expect(() => listener().receive(proof)).toThrow(refused)
  const other = listener()
  other.receive(nonce())
  expect(() => other.receive(nonce())).toThrow(refused)
  const [one, patient, same] = [dialler(), listener(), nonce()]
  exchange(one, patient)
  expect(() => patient.receive(proof)).toThrow(refused)
  const endless = listener()
  expect(() => {
    for (let count = 0; count < 1000; count++) endless.receive(same)
  }).toThrow(refused)
  expect(() => dialler().receive({ kind: 'refusal' })).toThrow(
    expect.objectContaining({ name: 'DifferentSecretError' })
  )
})

it('round-trips proof frames', async () => {
  const frame = fc.oneof(
    fc.record({ kind: fc.constantFrom('nonce', 'proof'), body: fc.uint8Array({ minLength: 32, maxLength: 32 }) }),
    fc.constant({ kind: 'refusal' as const })
  )
  await fc.assert(fc.property(frame, (given) => {
    expect(decodeProofFrame(encodeProofFrame(given as ProofFrame))).toEqual(given)
  }))
})

it('throws only MemberProofError or DifferentSecretError for arbitrary sequences of frames', async () => {
  const body = fc.constantFrom(new Uint8Array(32), new Uint8Array(32).fill(1), new Uint8Array(32).fill(2))
  const frames = fc.array(
    fc.oneof(fc.record({ kind: fc.constantFrom('nonce', 'proof'), body }), fc.constant({ kind: 'refusal' })),
    { maxLength: 20 }
  )
  await fc.assert(fc.property(frames, fc.constantFrom(dialler, listener), (given, side) => {
    const proof = side()
    try {
      for (const each of given) proof.receive(each as ProofFrame)
    } catch (error) {
      expect(['MemberProofError', 'DifferentSecretError']).toContain((error as Error).name)
    }
    expect(proof.done).toBe(false)
  }))
})

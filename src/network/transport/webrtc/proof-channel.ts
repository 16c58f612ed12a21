/** Opens the single data channel of a WebRTC connection and runs the membership proof over it. */
import type { PeerId } from '@libp2p/interface'
import { onAbort } from '../../../base/async/signals.ts'
import { systemClock } from '../../../base/component.ts'
import { MemberProofError } from '../errors.ts'
import type { DataChannel, PeerConnection } from './data-channel.ts'
import type { ProofComponents, ProofFrame, ProofRole } from './member-proof.ts'
import { decodeProofFrame, encodeProofFrame, MemberProof } from './member-proof.ts'

export interface ProveOptions {
  /** The cluster secret, or undefined for an open swarm. */
  readonly secret: Uint8Array | undefined
  /** Additional secrets accepted from the remote peer. @default [] */
  readonly others?: readonly Uint8Array[] | undefined
  readonly role: ProofRole
  readonly self: PeerId
  readonly remote: PeerId
  readonly signal: AbortSignal
}

/** Takes over a channel on which the remote peer has proved that it has `secret`. */
type Adopt<T> = (channel: DataChannel, secret: Uint8Array) => T

/**
 * Pre-negotiated channel ID, so that neither side has to announce the channel. It is higher than the channel IDs used
 * for streams.
 */
const channelId = 1000
const repeatInterval = 50
/** A publicly known secret that the membership proof uses when the cluster has no secret. */
const openSwarm = new Uint8Array(32)
/** Time allowed for a refusal frame to be sent, in ms. */
const refusalDelay = 200

/**
 * Opens a data channel, runs the membership proof on it, and resolves with the result of `adopt`. That function is
 * called synchronously when the proof completes, so that no later data is missed.
 */
export async function openProven<T> (
  connection: PeerConnection,
  { signal, secret = openSwarm, ...given }: ProveOptions,
  adopt: Adopt<T>
): Promise<T> {
  const [local, remote] = fingerprints(connection)
  const channel = given.role === 'dialler' ? { dialler: local, listener: remote } : { dialler: remote, listener: local }
  const parts = { ...given, secret, channel, nonce: crypto.getRandomValues(new Uint8Array(32)) }
  while (true) {
    const adopted = await new Exchange(createChannel(connection), parts, adopt).run(signal)
    if (adopted !== closed) return adopted
    // The channel closed because the remote end was not open yet, so retry on a new channel. Browsers just drop data
    // that arrives too early, but libdatachannel closes the channel.
    await systemClock.sleep(repeatInterval, { signal }).catch(() => {
      throw unproven(signal)
    })
  }
}

function createChannel (connection: PeerConnection): DataChannel {
  try {
    return connection.createDataChannel('', { negotiated: true, id: channelId })
  } catch (cause) {
    throw new MemberProofError('failed to create the data channel for the membership proof', { cause })
  }
}

const closed = Symbol('closed')

/** Runs the proof over one data channel. */
class Exchange<T> {
  readonly #channel: DataChannel
  readonly #proof: MemberProof
  readonly #role: ProofRole
  readonly #adopt: Adopt<T>
  readonly #end = Promise.withResolvers<T | typeof closed>()

  constructor (channel: DataChannel, components: ProofComponents, adopt: Adopt<T>) {
    this.#channel = channel
    this.#proof = new MemberProof(components)
    this.#role = components.role
    this.#adopt = adopt
    channel.binaryType = 'arraybuffer'
  }

  /** Runs the membership proof. Resolves with `closed` if the data channel closes before the proof completes. */
  async run (signal: AbortSignal): Promise<T | typeof closed> {
    const repeat = setInterval(() => {
      this.#open()
    }, repeatInterval)
    this.#channel.onopen = () => {
      this.#open()
    }
    this.#channel.onclose = () => {
      this.#end.resolve(closed)
    }
    this.#channel.onmessage = ({ data }) => {
      this.#receive(data)
    }
    const unsubscribe = onAbort(signal, () => {
      this.#end.reject(unproven(signal))
    })
    try {
      this.#open()
      return await this.#end.promise
    } catch (error) {
      this.#channel.onopen = this.#channel.onclose = this.#channel.onmessage = null
      if (!signal.aborted) await sendRefusal(this.#channel)
      throw error
    } finally {
      clearInterval(repeat)
      unsubscribe()
    }
  }

  #open (): void {
    if (this.#role === 'dialler' && !this.#proof.hasRemoteNonce) this.#send(this.#proof.opening)
  }

  #send (frame: ProofFrame): void {
    try {
      if (this.#channel.readyState === 'open') this.#channel.send(encodeProofFrame(frame))
    } catch {
      this.#end.resolve(closed)
    }
  }

  #receive (data: unknown): void {
    try {
      if (!(data instanceof ArrayBuffer)) {
        throw new MemberProofError('the remote peer sent an invalid membership proof frame')
      }
      for (const frame of this.#proof.receive(decodeProofFrame(new Uint8Array(data)))) this.#send(frame)
      const { matched } = this.#proof
      if (matched === undefined) return
      this.#channel.onopen = this.#channel.onclose = this.#channel.onmessage = null
      this.#end.resolve(this.#adopt(this.#channel, matched))
    } catch (error) {
      this.#end.reject(error)
    }
  }
}

const unproven = (signal: AbortSignal): MemberProofError =>
  new MemberProofError('the remote peer did not prove that it has the cluster secret', { cause: signal.reason })

/** Sends a refusal frame and waits briefly, so that it is delivered before the connection is closed. */
async function sendRefusal (channel: DataChannel): Promise<void> {
  if (channel.readyState !== 'open') return
  try {
    channel.send(encodeProofFrame({ kind: 'refusal' }))
    await systemClock.sleep(refusalDelay)
  } catch {
    // The channel is already closed.
  }
}

/** Returns the fingerprints of the local and remote DTLS certificates. */
function fingerprints (connection: PeerConnection): readonly [string, string] {
  const local = fingerprintOf(connection.localDescription?.sdp)
  const remote = connection.remoteFingerprint?.().value.toUpperCase()
    ?? fingerprintOf(connection.remoteDescription?.sdp)
  if (local === undefined || remote === undefined || remote === '') {
    throw new MemberProofError('the certificate fingerprints of the connection are unavailable')
  }
  return [local, remote]
}

const fingerprintOf = (sdp: string | undefined): string | undefined =>
  /^a=fingerprint:\S+ ([0-9A-F:]+)\s*$/im.exec(sdp ?? '')?.[1]?.toUpperCase()

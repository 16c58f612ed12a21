/**
 * Limits the bytes in flight on one connection, so that bulk transfers do not delay heartbeats.
 *
 * The socket buffer and the router's queue can hold megabytes. On a slow link they take many seconds to drain, and
 * later messages cannot overtake them.
 *
 * Yamux pings serve as acknowledgments, because the remote peer answers a ping only after receiving all earlier data.
 * As in FAST TCP, the window size follows from the round-trip time of the pings.
 */

/** The queueing delay to aim for, in ms. It is well below Raft's leader lease of 500 ms. */
const targetDelay = 100
const initialSize = 65_536
const minSize = 16_384
/**
 * Number of bytes added to the window in each adjustment, so that connections on the same link converge to equal
 * shares.
 */
const additiveIncrease = 2048
const pingsPerWindow = 8
/** Maximum number of outstanding pings. Go's yamux drops responses if more than 32 pings are outstanding. */
const maxPings = 24
const minQuantum = 4096

interface Ping {
  readonly id: number
  readonly sentAt: number
  /** Total bytes sent before this ping. */
  readonly offset: number
  readonly inFlight: number
}

export class SendWindow {
  readonly #sendPing: () => number
  #size = initialSize
  #sent = 0
  #acknowledged = 0
  #minRtt = Infinity
  #pings: Ping[] = []

  /** `sendPing` returns the ID of the ping. */
  constructor (sendPing: () => number) {
    this.#sendPing = sendPing
  }

  /** The shortest round-trip time so far, in ms, or Infinity if there is none. */
  get minRtt (): number {
    return this.#minRtt
  }

  get isFull (): boolean {
    return this.#sent - this.#acknowledged >= this.#size
  }

  /**
   * The number of bytes to send between two pings. It is also the most that one stream may send before the next stream
   * gets a turn.
   */
  get quantum (): number {
    return Math.max(minQuantum, Math.ceil(this.#size / pingsPerWindow))
  }

  onSent (bytes: number): void {
    this.#sent += bytes
    const unpinged = this.#sent - (this.#pings.at(-1)?.offset ?? this.#acknowledged)
    if (unpinged < this.quantum || this.#pings.length === maxPings) return
    const ping = { sentAt: performance.now(), offset: this.#sent, inFlight: this.#sent - this.#acknowledged }
    this.#pings.push({ ...ping, id: this.#sendPing() })
  }

  /** Records a round-trip time that was measured elsewhere, in ms. */
  onRtt (rtt: number): void {
    this.#minRtt = Math.min(this.#minRtt, rtt)
  }

  /** Handles a ping response. Returns false if the ping was not sent by this window. */
  onPong (id: number): boolean {
    const ping = this.#pings.find((each) => each.id === id)
    if (ping === undefined) return false
    this.#pings = this.#pings.slice(this.#pings.indexOf(ping) + 1)
    this.#acknowledged = ping.offset
    const rtt = performance.now() - ping.sentAt
    this.onRtt(rtt)
    // Allow more queueing delay on connections with a long round-trip time, because their round-trip time also varies
    // more.
    const allowed = this.#minRtt + Math.max(targetDelay, this.#minRtt / 2)
    const ideal = ping.inFlight * Math.min(2, allowed / rtt) + additiveIncrease
    // If the round-trip time is within the allowed delay, never shrink the window. `ideal` may be small only because
    // few bytes were in flight.
    this.#size = Math.max(minSize, rtt > allowed ? ideal : Math.max(this.#size, ideal))
    this.onSent(0)
    return true
  }
}

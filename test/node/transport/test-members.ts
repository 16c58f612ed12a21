/** Setup that the transport tests share. */
import { format } from 'node:util'
import { onTestFinished } from 'vitest'
import type { ComponentLogger } from '../../../src/base/component.ts'
import { stopAll } from '../../../src/base/component.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'

/** Starts the members in order, and stops them when the test ends. */
export async function start (...members: Libp2pTransport[]): Promise<void> {
  onTestFinished(() => stopAll(members))
  for (const member of members) await member.start()
}

/** Returns a logger that appends all lines except debug lines to `lines`. */
export function collectingLogger (): { logger: ComponentLogger, lines: string[] } {
  const lines: string[] = []
  const note = (...values: unknown[]): void => {
    lines.push(format(...values))
  }
  return { lines, logger: { forComponent: () => ({ debug: () => {}, info: note, warn: note, error: note }) } }
}

/**
 * `ipfs-cluster-service state import`: replaces the pinset with an export. The old pinset is kept until the new one is
 * fully written.
 */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import { errorText } from '../../../../src/base/component.ts'
import { lowerFields } from '../../../../src/base/encoding/object-fields.ts'
import { DecodeError, InvalidValueError } from '../../../../src/base/errors.ts'
import { readPeerId } from '../../../../src/base/input/peer-id.ts'
import { parseJsonText, TextPieces } from '../../../../src/base/input/text.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { isEverywhere } from '../../../../src/model/pin/pin.ts'
import { maxDeltaBytes } from '../../../../src/pinset/crdt/limits.ts'
import type { Loaded } from '../../../folder/folder.ts'
import { codeOf } from '../../../system/files.ts'
import type { Copies } from '../../copies.ts'
import { confirm, Input } from '../../prompt.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import type { Fill } from './folder-state.ts'
import { jsonObjects } from './json-values.ts'
import { withState } from './open-state.ts'

export interface ImportFlags {
  readonly force?: boolean
  readonly copies?: Copies | undefined
  readonly replicationMin?: string | undefined
  readonly replicationMax?: string | undefined
  readonly allocations?: string | undefined
}

/** Maximum size of an encoded pin, in bytes. A pin must fit in one CRDT delta. */
const maxPinBytes = maxDeltaBytes - 4096

type Overrides = Partial<Pick<Pin, 'replicationFactorMin' | 'replicationFactorMax' | 'allocations'>>

function overridesOf (flags: ImportFlags): Overrides {
  const factor = (text: string | undefined, name: string): number => {
    if (text === undefined) return 0
    if (!/^-?\d+$/.test(text) || Math.abs(Number(text)) >= 2 ** 31) {
      throw new InvalidValueError(name, 'expected an integer')
    }
    return Number(text)
  }
  const min = factor(flags.replicationMin, '--rmin')
  const max = factor(flags.replicationMax, '--rmax')
  const allocations = (flags.allocations ?? '').split(',').map((id) => id.trim()).filter((id) => id !== '').map(
    (id): PeerId => {
      try {
        return peerIdFromString(readPeerId(id))
      } catch {
        throw new InvalidValueError('--allocs', `${JSON.stringify(id)} is not a peer ID`)
      }
    }
  )
  // Only `--copies all` sets the replication factors to -1. `--rmin -1` is ignored, as in the Go implementation.
  if (flags.copies?.[0] === -1) {
    if (allocations.length > 0) throw new InvalidValueError('--allocs', 'cannot be used with --copies all')
    return { replicationFactorMin: -1, replicationFactorMax: -1, allocations }
  }
  return {
    ...min > 0 ? { replicationFactorMin: min } : {},
    ...max > 0 ? { replicationFactorMax: max } : {},
    ...allocations.length > 0 ? { allocations } : {}
  }
}

async function* fileText (path: string): AsyncGenerator<string> {
  const pieces = new TextPieces(path)
  for await (const chunk of createReadStream(path)) yield pieces.next(chunk as Uint8Array)
  yield pieces.end()
}

/** The importing peer's identity, and its configuration, which provides the default replication factors. */
type Importer = Pick<Loaded, 'config' | 'identity'>

const isValidRange = (min: number, max: number): boolean => (min < 0) === (max < 0) && min <= max

/**
 * Fills in a pin's missing replication factors from the cluster defaults. If a default conflicts with the one factor
 * that the pin sets, that factor is used as both the minimum and the maximum.
 */
function withFactors (pin: Pin, { config: { cluster }, identity }: Importer): Pin {
  const { replicationFactorMin: min, replicationFactorMax: max } = pin
  if (pin.type !== 'pin' || (min !== 0 && max !== 0)) return pin
  const factors = [
    min === 0 ? cluster.replicationFactorMin : min,
    max === 0 ? cluster.replicationFactorMax : max
  ] as const
  const [fewest, most] = isValidRange(...factors) ? factors : [min === 0 ? max : min, max === 0 ? min : max]
  const factored = { ...pin, replicationFactorMin: fewest, replicationFactorMax: most }
  // If the pin has no allocations, allocate it to this peer, so that at least one peer stores it. No other peers are
  // known during an offline import.
  return isEverywhere(factored) || pin.allocations.length > 0
    ? factored
    : { ...factored, allocations: [identity.peerId] }
}

function pinOf (value: unknown, importer: Importer, overrides: Overrides): Pin {
  if (typeof value !== 'object' || value === null) throw new InvalidValueError('pin', 'not an object')
  const pin = withFactors(
    { ...pinFromJson(lowerFields(value as Readonly<Record<string, unknown>>)), ...overrides },
    importer
  )
  // Check the size here, where the error can name the pin.
  if (encodePin(pin).length > maxPinBytes) {
    throw new RangeError(
      `the options of ${pin.cid.toString()} exceed the limit of ${maxPinBytes} bytes`
    )
  }
  return pin
}

/** Parses the pins in the text. Errors include the pin's number and line. */
async function* pinsIn (text: AsyncIterable<string>, read: (value: unknown) => Pin): AsyncGenerator<Pin> {
  let number = 0
  for await (const { text: object, place } of jsonObjects(text)) {
    const value = parseJsonText(object, `pin ${++number}`, place)
    let pin: Pin
    try {
      pin = read(value)
    } catch (error) {
      throw new DecodeError(`pin ${number}: ${errorText(error)} (line ${place.line})`, { cause: error })
    }
    yield pin
  }
}

async function readable (path: string): Promise<void> {
  try {
    await (await open(path)).close()
  } catch (error) {
    throw new CommandError(
      'reading import file',
      codeOf(error) === 'ENOENT' ? `open ${path}: no such file or directory` : error
    )
  }
}

/** Asks the user to confirm the import. */
async function confirmImport (context: ServiceContext): Promise<boolean> {
  const answer = await confirm(context, 'The pinset (state) of this peer will be replaced.')
  if (answer === undefined) {
    throw new CommandError(
      'importing state',
      'confirmation required, but stdin is closed. Nothing was imported. Use --force'
    )
  }
  return answer
}

export async function stateImport (
  context: ServiceContext,
  path: string | undefined,
  flags: ImportFlags
): Promise<void> {
  const overrides = await doing('parsing flags', () => overridesOf(flags))
  if (flags.force !== true && !await confirmImport(context)) return
  if (path !== undefined) await readable(path)
  else context.err('reading from stdin, Ctrl-D to finish\n')
  const log = context.logger.forComponent('service')
  const fill = (importer: Importer): Fill => async (importPins, former) => {
    await doing('importing state', async () => {
      const text = path === undefined ? Input.of(context.stdin).rest() : fileText(path)
      let underAllocated = 0
      const count = await importPins(pinsIn(text, (value) => {
        const pin = pinOf(value, importer, overrides)
        if (pin.type === 'pin' && pin.allocations.length < pin.replicationFactorMin) underAllocated++
        return pin
      }))
      // Refuse to replace existing pins with empty input, which usually means that the previous command in a pipeline
      // failed.
      if (count === 0 && former > 0) {
        throw new Error(
          `the input contains no pins, so the existing pins (${former}) were kept. To remove them, save a copy with \`state export\`, then run \`state cleanup\``
        )
      }
      if (underAllocated > 0) {
        log.warn(
          `${underAllocated} of the pins have fewer allocations than their minimum replication factor. Pin them again once this peer is running`
        )
      }
      log.info(`state successfully imported: ${count} pins. Make sure all peers have consistent states`)
    })
  }
  await withState(context, async (state, importer) => await state.replace(fill(importer)))
}

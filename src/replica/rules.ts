/** Validation rules that decide which changes a replica applies. */
import type { Delta, DeltaBlock } from '../crdt/block.ts'

export interface Rules {
  /**
   * Increment this when the rules change. The next start then merges all stored blocks again.
   * @default 1
   */
  readonly version?: number | undefined
  /**
   * Returns the reason for ignoring a change, or undefined to accept it. A change without a value is a deletion. The
   * block is stored and served either way.
   *
   * The result must depend only on the key and value, because merge, repair and rebuild all call this. If it depended
   * on time, order or other records, peers would diverge permanently.
   */
  readonly refusal: (key: string, value?: Uint8Array) => string | undefined | Promise<string | undefined>
}

export const anyChange: Rules = { refusal: () => undefined }

/**
 * Returns the block without the changes that the rules refuse. The result is a promise only if `rules.refusal` returns
 * a promise.
 */
export function applyRules (rules: Rules, block: DeltaBlock): DeltaBlock | Promise<DeltaBlock> {
  const { elements, tombstones } = block.delta
  const results = [
    ...elements.map(({ key, value }) => rules.refusal(key, value)),
    ...tombstones.map(({ key }) => rules.refusal(key))
  ]
  if (results.every((result) => result === undefined)) return block
  const without = (refusals: ReadonlyArray<string | undefined>): DeltaBlock => {
    const delta: Delta = {
      ...block.delta,
      elements: elements.filter((_, at) => refusals[at] === undefined),
      tombstones: tombstones.filter((_, at) => refusals[elements.length + at] === undefined)
    }
    return { ...block, delta }
  }
  return results.some((result) => result instanceof Promise)
    ? Promise.all(results.map(async (result) => await result)).then(without)
    : without(results as ReadonlyArray<string | undefined>)
}

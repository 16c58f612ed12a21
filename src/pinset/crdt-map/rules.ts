/** Validation rules that decide which changes a map applies. */
import type { Delta, DeltaBlock } from '../crdt/block.ts'

export interface Rules {
  /**
   * Increment this when the rules change. The next start then merges all stored blocks again.
   * @default 1
   */
  readonly version?: number | undefined
  /**
   * Returns the reason why a change must be ignored, or undefined to accept it. `value` is undefined for a deletion.
   * The block that contains the change is stored and served in either case. The result must depend only on the key and
   * value, because this function is called again during repairs and rebuilds. A dependency on time, order or other
   * records would make peers diverge permanently.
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

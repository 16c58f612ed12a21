/** Stores failed seeds in failed-seeds.json, so that later runs try them first. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Suite } from './options.ts'

type FailedSeeds = Readonly<Record<Suite, readonly number[]>>

const path = join(import.meta.dirname, 'failed-seeds.json')

export function failedSeeds (): FailedSeeds {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch {
    return { sim: [], processes: [], content: [] }
  }
  const kept = JSON.parse(text) as { readonly [Key in Suite]?: unknown }
  return { sim: seedsOf(kept.sim), processes: seedsOf(kept.processes), content: seedsOf(kept.content) }
}

/** Synchronous, so that seeds that fail at the same time do not overwrite each other. */
export function keepFailedSeed (suite: Suite, seed: number): void {
  const kept = failedSeeds()
  if (kept[suite].includes(seed)) return
  writeFileSync(path, JSON.stringify({ ...kept, [suite]: [...kept[suite], seed] }) + '\n')
}

function seedsOf (value: unknown): readonly number[] {
  if (value === undefined) return []
  if (!Array.isArray(value) || !value.every((seed): seed is number => Number.isSafeInteger(seed))) {
    throw new Error(`${path}: expected an array of integer seeds`)
  }
  return value
}

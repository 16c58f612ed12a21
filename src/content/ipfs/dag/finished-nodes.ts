/**
 * The nodes whose whole DAG has been walked, so that later walks of the same job can skip them. Versions of a folder
 * share most of their nodes. The set is exact, because garbage collection would delete all blocks below a wrong member.
 */

/** Limits the memory to about 25 MB. Further nodes are not remembered, and are therefore walked again. */
const maxNodes = 200_000

export class FinishedNodes {
  readonly #nodes = new Set<string>()

  /** `node` is a result of `nodeOf`. */
  has (node: string): boolean {
    return this.#nodes.has(node)
  }

  /** Adds the nodes that a walk has passed to `onFinished`. */
  add (nodes: readonly string[]): void {
    for (const node of nodes.slice(0, maxNodes - this.#nodes.size)) this.#nodes.add(node)
  }
}

/** Lays out the network graph with a force simulation that runs to completion before rendering. */
import type { SimulationLinkDatum, SimulationNodeDatum } from 'd3-force'
import { forceCenter, forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force'
import type { ConnectGraph } from '../../../../src/cluster/types.ts'

export interface NetworkNode {
  readonly id: string
  readonly name: string
}
/** A connection between two peers. `both` is true if both ends report it. */
export interface NetworkLink {
  readonly from: string
  readonly to: string
  readonly both: boolean
}
export interface Network {
  readonly nodes: readonly NetworkNode[]
  readonly links: readonly NetworkLink[]
}

export interface Placed extends NetworkNode {
  readonly x: number
  readonly y: number
}

/** Returns the peers with their deduplicated connections. The connect graph alone omits the peers that are offline. */
export function networkOf (
  peers: readonly NetworkNode[],
  { clusterLinks }: Pick<ConnectGraph, 'clusterLinks'>
): Network {
  const ids = new Set(peers.map(({ id }) => id))
  const seen = new Map<string, NetworkLink>()
  for (const [from, peers] of clusterLinks) {
    for (const to of peers.map(String)) {
      if (from === to || !ids.has(from) || !ids.has(to)) continue
      const key = [from, to].toSorted().join(' ')
      const known = seen.get(key)
      if (known === undefined) seen.set(key, { from, to, both: false })
      else if (known.from === to) seen.set(key, { ...known, both: true })
    }
  }
  return {
    nodes: peers.map(({ id, name }) => ({ id, name })).toSorted((one, other) => one.id.localeCompare(other.id)),
    links: [...seen.values()]
  }
}

type Body = SimulationNodeDatum & { readonly id: string }

/** Returns the number of simulation ticks. Large graphs get fewer, because the simulation blocks the page. */
const ticksFor = (parts: number): number => Math.max(24, Math.min(240, Math.floor(240_000 / parts)))

/** Positions all nodes inside the frame. The layout is deterministic. */
export function place (
  { nodes, links }: Network,
  { width, height }: { readonly width: number, readonly height: number }
): readonly Placed[] {
  // Small clusters are spread out to leave space for the labels.
  const distance = Math.max(90, Math.min(240, width / nodes.length))
  const bodies: Body[] = nodes.map(({ id }, index) => ({
    id,
    x: width / 2 + Math.cos(2 * Math.PI * index / nodes.length) * width / 4,
    y: height / 2 + Math.sin(2 * Math.PI * index / nodes.length) * height / 4
  }))
  const ties: Array<SimulationLinkDatum<Body>> = links.map(({ from, to }) => ({ source: from, target: to }))
  forceSimulation(bodies)
    .force(
      'link',
      forceLink<Body, SimulationLinkDatum<Body>>(ties).id(({ id }) => id).distance(distance).strength(0.25)
    )
    .force('charge', forceManyBody().strength(-320))
    .force('collide', forceCollide(distance * 0.38))
    .force('x', forceX(width / 2).strength(0.06))
    .force('y', forceY(height / 2).strength(0.12))
    .force('center', forceCenter(width / 2, height / 2))
    .stop()
    .tick(ticksFor(nodes.length + links.length))
  const margin = { x: 56, y: 32 }
  return nodes.map((node, index) => ({
    ...node,
    x: clamp(bodies[index]?.x ?? width / 2, margin.x, width - margin.x),
    y: clamp(bodies[index]?.y ?? height / 2, margin.y, height - margin.y)
  }))
}

const clamp = (value: number, least: number, most: number): number =>
  Math.min(Math.max(value, least), Math.max(least, most))

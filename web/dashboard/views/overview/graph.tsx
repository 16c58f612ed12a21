/** Draws the cluster's connection graph, with a text equivalent for screen readers. */
import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Machine } from '../../../../src/api/overview/machines.ts'
import type { ConnectGraph } from '../../../../src/cluster/types.ts'
import { plural } from '../../ui/index.ts'
import type { Network, NetworkNode } from './graph-layout.ts'
import { networkOf, place } from './graph-layout.ts'

type Machines = ReadonlyMap<string, Machine>

const frame = { width: 720, height: 340 } as const

const labelOf = ({ name }: NetworkNode): string => name.length > 16 ? `${name.slice(0, 15)}…` : name

/** Describes a node's connections as text. */
function describeNode (node: NetworkNode, { nodes, links }: Network, machines: Machines): string {
  const names = links.flatMap(({ from, to }) => from === node.id ? [to] : to === node.id ? [from] : [])
    .map((id) => {
      const found = nodes.find((other) => other.id === id)
      return found === undefined ? id : labelOf(found)
    })
  const tags = [
    machines.get(node.id)?.isTab === true ? 'browser tab' : undefined,
    machines.get(node.id)?.isSelf === true ? 'this machine' : undefined,
    machines.get(node.id)?.state === 'offline' ? 'offline' : undefined
  ].filter((part) => part !== undefined)
  return `${labelOf(node)}${tags.length === 0 ? '' : ` (${tags.join(', ')})`}: ${
    names.length === 0 ? 'no known connections' : `connected to ${names.join(', ')}`
  }`
}

export function NetworkGraph (
  { graph, machines }: {
    readonly graph: Pick<ConnectGraph, 'clusterLinks'>,
    readonly machines: readonly Machine[]
  }
): JSX.Element {
  const network = networkOf(machines, graph)
  // Recomputes the layout only when the graph's content changes. The graph is polled every few seconds but rarely
  // changes.
  const placed = useMemo(() => place(network, frame), [JSON.stringify(network)])
  const byId: Machines = new Map(machines.map((machine) => [machine.id, machine]))
  const at = new Map(placed.map((node) => [node.id, node]))
  return (
    <figure class="network">
      <svg
        viewBox={`0 0 ${frame.width} ${frame.height}`}
        role="img"
        aria-label={`${plural(network.nodes.length, 'machine')}, ${plural(network.links.length, 'connection')}`}
      >
        {network.links.map(({ from, to, both }) => {
          const [one, other] = [at.get(from), at.get(to)]
          return one === undefined || other === undefined
            ? null
            : (
              <line
                key={`${from} ${to}`}
                class={both ? 'network-link' : 'network-link one-way'}
                x1={one.x}
                y1={one.y}
                x2={other.x}
                y2={other.y}
              />
            )
        })}
        {placed.map((node) => {
          const machine = byId.get(node.id)
          const isTab = machine?.isTab === true
          const isSilent = machine?.state === 'offline'
          return (
            <g
              key={node.id}
              class={`network-node ${isTab ? 'tab' : 'full'} ${machine?.isSelf === true ? 'self' : ''} ${
                isSilent ? 'silent' : ''
              }`}
              transform={`translate(${node.x} ${node.y})`}
            >
              <title>{describeNode(node, network, byId)}</title>
              {isTab ? <rect x={-8} y={-7} width={16} height={14} rx={3} /> : <circle r={9} />}
              <text y={24} text-anchor="middle">{labelOf(node)}</text>
            </g>
          )
        })}
      </svg>
      <figcaption class="network-legend">
        <span>
          <i class="key full" aria-hidden="true" />peer
        </span>
        <span>
          <i class="key tab" aria-hidden="true" />browser tab
        </span>
        <span>
          <i class="key self" aria-hidden="true" />this machine
        </span>
        <span>
          <i class="key silent" aria-hidden="true" />offline
        </span>
        <span>
          <i class="key line" aria-hidden="true" />connection reported by one side only
        </span>
      </figcaption>
      <ul class="sr-only">{network.nodes.map((node) => <li key={node.id}>{describeNode(node, network, byId)}</li>)}</ul>
    </figure>
  )
}

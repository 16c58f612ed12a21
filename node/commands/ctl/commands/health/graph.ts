/** `ipfs-cluster-ctl health graph`. */
import { writeFile } from 'node:fs/promises'
import { command, text, toggle } from '../../command.ts'
import { formatGraph } from '../../format/graph.ts'
import { printableJson } from '../../output.ts'

export const healthGraph = command({
  description:
    `Prints a Graphviz graph of the connections between the machines, and between their IPFS nodes. The contacted machine has a
double border. An unreachable IPFS node is red.`,
  examples: [
    ['health graph | dot -Tsvg > cluster.svg', 'render the graph'],
    ['health graph --file cluster.dot', 'write the graph to a file']
  ],
  flags: {
    file: text('path', 'output file (default: stdout)', 'f'),
    allIpfsPeers: toggle('include IPFS peers outside the cluster')
  },
  run: async ({ client, flags, out, signal }) => {
    const graph = formatGraph(printableJson(await client.graph({ signal })), flags.allIpfsPeers)
    if (flags.file === '') await out.text(graph)
    else await writeFile(flags.file, graph)
  }
})

/** `pinswarm import-kubo`. */
import { command, dashed, type Flags, UsageError } from '../command.ts'
import { clusterFlags, type ImportContext, importFlags, secretVariable, storeFlags } from './context.ts'

/** Throws if one of these flags is set. */
function refuse ({ flags: values }: ImportContext, flags: Flags, reason: string): void {
  const [given] = Object.entries(values).find(([key, value]) => key in flags && value !== flags[key]?.initial) ?? []
  if (given !== undefined) throw new UsageError(`--${dashed(given)} ${reason}`)
}

export const importKubo = command({
  description:
    `Copies the pins of a kubo into the cluster, with their names, and its MFS as a published name. kubo must be running,
and can be offline. It is never changed. Each block is verified, and the exit code is 0 only if every pin is complete and safe. An
interrupted run continues when you repeat it. Imported content is private unless you pass --share.

With --prepare and --switch, moves a server of a cluster from its kubo to the embedded store, and does not change the
cluster's files. Run it on that machine, which may still run Go IPFS Cluster: first with --prepare, and then, after you
have stopped the server, with --switch.`,
  examples: [
    ['import-kubo', 'copy the content of the kubo on this machine'],
    ['import-kubo --share --api /ip4/10.0.0.5/tcp/5001', 'copy that of another machine, and keep it public'],
    ['import-kubo --prepare --storage-limit 2TB', 'fill the embedded store of a server that uses kubo'],
    ['import-kubo --switch --storage-limit 2TB', 'finish that move']
  ],
  notes: `If kubo has API.Authorizations, set ${secretVariable} to an AuthSecret, such as bearer:TOKEN.`,
  flags: importFlags,
  isOffline: (flags) => flags.prepare || flags.switch,
  run: async (context) => {
    const { args, flags } = context
    if (args.length > 0) throw new UsageError("import-kubo takes no arguments. Give kubo's address with --api")
    if (flags.prepare && flags.switch) throw new UsageError('give either --prepare or --switch')
    if (flags.prepare || flags.switch) {
      refuse(context, clusterFlags, 'cannot be combined with --prepare or --switch')
      return await (await import('./to-store.ts')).importToStore(context)
    }
    refuse(context, storeFlags, 'needs --prepare or --switch')
    await (await import('./to-cluster.ts')).importToCluster(context)
  }
})

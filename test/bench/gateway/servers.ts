/** Starts pinswarm or kubo with the site, and otherwise with default settings. */
import { runIpfs } from '../../interop/programs.ts'
import { freePort } from '../../ports.ts'
import { run } from '../../processes.ts'
import type { Peers } from '../content/peers.ts'
import { profiling } from '../process/profile.ts'
import { siteHost } from './site.ts'

export interface SiteServer {
  /** The URL of the gateway. */
  readonly base: string
  /** The CID of the site. */
  readonly root: string
  /** The URL path under which the gateway serves the site by name. */
  readonly namePath: string
  readonly pid: () => number
  readonly start: () => Promise<void>
  readonly stop: () => Promise<void>
}

/** Returns a stopped pinswarm server that has published the folder. With `profile`, each stop writes a CPU profile. */
export async function pinswarmWith (peers: Peers, folder: string, profile?: string): Promise<SiteServer> {
  const port = await freePort()
  const peer = await peers.embedded({
    CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`,
    CLUSTER_GATEWAY_SITEHOSTS: siteHost
  })
  await peer.start()
  const { code, stderr } = await run('pinswarm', ['--host', peer.host, 'publish', folder, '--site', siteHost], {
    env: { XDG_CACHE_HOME: peer.folder }
  })
  if (code !== 0) throw new Error(`pinswarm publish exited with ${code}: ${stderr}`)
  const base = `http://127.0.0.1:${port}`
  const namePath = `/name/site:${siteHost}`
  const { headers } = await fetch(`${base}${namePath}/`, { method: 'HEAD' })
  await peer.stop()
  if (profile !== undefined) Object.assign(peer.env, profiling(profile))
  return { base, root: headers.get('x-ipfs-roots') ?? '', namePath, pid: peer.pid, start: peer.start, stop: peer.stop }
}

/** Returns a stopped kubo that has added the folder, and runs offline. */
export async function kuboWith (peers: Peers, folder: string): Promise<SiteServer> {
  const { kubo, gateway } = await peers.kubo()
  const start = async (): Promise<void> => await kubo.start(['--offline'])
  await start()
  const { code, stdout, stderr } = await runIpfs(
    `/ip4/127.0.0.1/tcp/${kubo.apiPort}`,
    ['add', '--recursive', '--quieter', '--cid-version=1', folder],
    '',
    kubo.folder
  )
  if (code !== 0) throw new Error(`ipfs add exited with ${code}: ${stderr}`)
  await kubo.stop()
  const root = stdout.trim()
  // kubo takes this variable in place of a DNSLink record.
  process.env['IPFS_NS_MAP'] = `${siteHost}:/ipfs/${root}`
  return { base: gateway, root, namePath: `/ipns/${siteHost}`, pid: kubo.pid, start, stop: kubo.stop }
}

// Exits with 0 if the peer is healthy. A peer that is still syncing the pinset counts as healthy.
const first = (process.env.CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS || '/ip4/127.0.0.1/tcp/9094').split(',')[0].trim()
const [, , host, , port] = first.replace('/0.0.0.0/', '/127.0.0.1/').replace('/::/', '/::1/').split('/')
const scheme = process.env.CLUSTER_RESTAPI_SSLCERTFILE ? 'https' : 'http'
// The certificate is issued for the public name, not for this local address.
if (scheme === 'https') process.env.NODE_TLS_REJECT_UNAUTHORIZED = '0'
try {
  const answer = await fetch(`${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}/health/ready`, {
    signal: AbortSignal.timeout(4000)
  })
  const { missing } = await answer.json()
  if (missing.includes('ipfs')) {
    throw new Error(
      'IPFS is not responding, so nothing can be added or pinned. Check CLUSTER_IPFSHTTP_NODEMULTIADDRESS, or use the embedded store with IPFS_CLUSTER_IPFS=helia at the first start'
    )
  }
  if (missing.includes('consensus')) {
    throw new Error('the pinset is not open yet, or there is no Raft leader (see `ipfs-cluster-ctl health raft`)')
  }
} catch (error) {
  process.stderr.write(`${String(error.cause ?? error)}\n`)
  process.exit(1)
}

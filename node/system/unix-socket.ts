/**
 * Converts between the paths of local sockets and `/unix/…` multiaddrs. Node.js has no Unix sockets on Windows, so there
 * an address such as `/unix/C:/folder/api-socket` stands for a named pipe that has this path in its name.
 */

const pipePrefix = '\\\\.\\pipe\\'

/** Returns the multiaddr of an absolute path, or of a path that `socketPath` returned. */
export function socketAddress (path: string): string {
  if (process.platform !== 'win32') return `/unix${path}`
  return `/unix/${path.replace(pipePrefix, '').replaceAll('\\', '/').replace(/^\/+/, '')}`
}

/** Returns the path to listen on or connect to. The path in the `/unix/…` multiaddr may be percent-encoded. */
export function socketPath (address: string): string {
  const given = address.slice('/unix'.length)
  const path = (/^\/%2f/i.test(given) ? decodeURIComponent(given) : given).replace(/^\/+/, '')
  return process.platform === 'win32' ? pipePrefix + path.replaceAll('/', '\\') : `/${path}`
}

/**
 * `fetch` for external resources, such as a remote configuration (the `source` setting), a URL to add or a webhook. Unlike
 * requests to kubo, it honors the proxy environment variables.
 */
const names = ['HTTP_PROXY', 'http_proxy', 'HTTPS_PROXY', 'https_proxy']

export const proxiedFetch = async (
  address: Parameters<typeof fetch>[0],
  init: Pick<RequestInit, 'headers' | 'signal' | 'method' | 'redirect' | 'body'> = {}
): Promise<Response> => {
  if (names.every((name) => (process.env[name] ?? '') === '')) return await fetch(address, init)
  // Imported lazily because the proxy library is slow to load.
  return await (await import('./proxies.ts')).fetchByProxy(address instanceof Request ? address.url : address, init)
}

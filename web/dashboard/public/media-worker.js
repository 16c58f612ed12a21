// A service worker that lets <img>, <video>, <audio> and fetch() load files from a pinswarm peer that runs in the page.
// It passes each request to the page that made it (web/media/worker-client.ts). It never handles navigations, frames,
// scripts or workers, so pinned content cannot run in this origin. An application's own worker can import this file, and
// then shares its global names.
const pinswarmPrefix = new URL('media/pinswarm-', location.href).href

async function askPinswarmPage ({ clientId, request }) {
  const page = await self.clients.get(clientId)
  if (page?.type !== 'window') return Response.error()
  const { port1, port2 } = new MessageChannel()
  const reply = new Promise((resolve) => {
    port1.addEventListener('message', ({ data }) => resolve(data))
    port1.start()
  })
  page.postMessage({ url: request.url, range: request.headers.get('range'), isFetch: request.destination === '' }, [port2])
  const { body, ...init } = await reply
  port1.close()
  return new Response(body, init)
}

self.addEventListener('install', () => self.skipWaiting())
// A page sends a message to become controlled without a reload.
self.addEventListener('message', (event) => {
  if (event.data === 'claim') event.waitUntil(self.clients.claim())
})
self.addEventListener('fetch', (event) => {
  const { url, destination, mode } = event.request
  // The destination of fetch() is empty, but so is that of some navigations, such as a download.
  const isData = mode !== 'navigate' && ['image', 'video', 'audio', ''].includes(destination)
  if (isData && url.startsWith(pinswarmPrefix)) event.respondWith(askPinswarmPage(event))
})

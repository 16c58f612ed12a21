// A service worker that lets <video> and <audio> send range requests to a peer that runs in the page. It passes each
// request to the page that made it (content/media-worker.ts). It never handles navigations, so pinned content cannot
// become a page of this origin.
const prefix = new URL('media/', location.href).href

async function askPage ({ clientId, request }) {
  const page = await self.clients.get(clientId)
  if (page === undefined) return Response.error()
  const { port1, port2 } = new MessageChannel()
  const reply = new Promise((resolve) => {
    port1.addEventListener('message', ({ data }) => resolve(data))
    port1.start()
  })
  page.postMessage({ url: request.url, range: request.headers.get('range') }, [port2])
  const { body, ...init } = await reply
  port1.close()
  return new Response(body, init)
}

self.addEventListener('install', () => self.skipWaiting())
// A page sends a message to become controlled without a reload.
self.addEventListener('message', (event) => event.waitUntil(self.clients.claim()))
self.addEventListener('fetch', (event) => {
  const { url, destination } = event.request
  if (url.startsWith(prefix) && (destination === 'video' || destination === 'audio')) event.respondWith(askPage(event))
})

/**
 * A web app that replicates dropped photos to every open tab, and has a shared list of photos to take. It uses the join
 * link in its URL (`#join=…`), or prompts for one.
 */
import type { WebPeer } from 'pinswarm/web'
import { createWebPeer } from 'pinswarm/web'
import { append, watchList } from './list.ts'

const element = <T extends HTMLElement>(id: string): T => document.getElementById(id) as T
const setStatus = (text: string): void => {
  element('state').textContent = text
}
const shown = new Set<string>()

/** Displays the pins whose metadata marks them as photos. */
async function show (peer: WebPeer): Promise<void> {
  for await (const pin of peer.client.pins()) {
    const cid = pin.cid.toString()
    if (pin.metadata['kind'] !== 'photo' || shown.has(cid)) continue
    shown.add(cid)
    const item = document.createElement('li')
    const image = document.createElement('img')
    image.alt = pin.name
    item.append(image)
    element('photos').prepend(item)
    const parts: Uint8Array<ArrayBuffer>[] = []
    for await (const part of peer.client.cat(cid)) parts.push(new Uint8Array(part))
    image.src = URL.createObjectURL(new Blob(parts))
  }
  setStatus(
    shown.size === 0
      ? 'No photos yet.'
      : `${shown.size} ${shown.size === 1 ? 'photo' : 'photos'}, stored in this tab and in every other open tab.`
  )
}

async function upload (peer: WebPeer, files: Iterable<File>): Promise<void> {
  for (const file of files) {
    setStatus(`Adding ${file.name}…`)
    const entries = [{ kind: 'file', path: file.name, content: file }] as const
    for await (const { cid } of peer.add(entries, { pin: { name: file.name, metadata: { kind: 'photo' } } })) {
      setStatus(`Added ${file.name}: ${cid?.toString() ?? ''}`)
    }
  }
}

async function showList ({ names }: WebPeer): Promise<void> {
  const [input, problem] = [element<HTMLInputElement>('item'), element('problem')]
  element('shots').hidden = false
  element('new-item').onsubmit = (event) => {
    event.preventDefault()
    const text = input.value
    input.value = problem.textContent = ''
    append(names, text).catch((error: unknown) => {
      problem.textContent = `Could not add “${text}”: ${(error as Error).message}`
      input.value ||= text
    })
  }
  for await (const items of watchList(names)) {
    if (items instanceof Error) problem.textContent = `Could not load the list: ${items.message}`
    else {
      const rows = items.map(({ text }) => Object.assign(document.createElement('li'), { textContent: text }))
      element('items').replaceChildren(...rows)
    }
  }
}

async function run (join?: string): Promise<void> {
  const peer = await createWebPeer({ join })
  history.replaceState(null, '', location.pathname + location.search)
  await peer.start()
  element('join').hidden = true
  const drop = element('drop')
  drop.hidden = false
  const add = (files: Iterable<File>): void => {
    upload(peer, files).catch((error: unknown) => {
      setStatus(String(error))
    })
  }
  element<HTMLInputElement>('files').addEventListener('change', ({ target }) => {
    add((target as HTMLInputElement).files ?? [])
  })
  drop.addEventListener('dragover', (event) => {
    event.preventDefault()
    drop.classList.add('over')
  })
  drop.addEventListener('dragleave', () => {
    drop.classList.remove('over')
  })
  drop.addEventListener('drop', (event) => {
    event.preventDefault()
    drop.classList.remove('over')
    add(event.dataTransfer?.files ?? [])
  })
  showList(peer).catch((error: unknown) => setStatus(String(error)))
  await show(peer)
  // `events:dropped` is emitted without a subscription if events may have been missed, for example when another tab
  // takes over the peer.
  for await (const { type, data } of peer.client.events({ types: ['pin:added'] })) {
    if ((type === 'pin:added' && data.metadata['kind'] === 'photo') || type === 'events:dropped') await show(peer)
  }
}

function promptForLink (reason: unknown): void {
  setStatus(reason instanceof Error ? reason.message : String(reason))
  const form = element<HTMLFormElement>('join')
  form.hidden = false
  form.onsubmit = (event) => {
    event.preventDefault()
    form.hidden = true
    run(element<HTMLInputElement>('link').value).catch(promptForLink)
  }
}

run(location.hash.startsWith('#join=') ? location.hash : undefined).catch(promptForLink)

/** The album of one user. Each photo is a name of the form `users/USER/RANDOM_ID/FILE_NAME`. */
import { ApiError, ClusterClient, type NameVersion, type PrivateLink } from 'pinswarm/client'
import type { Session } from '../backend.ts'
import { find } from './find.ts'

/** The quota counts each photo as at least this many bytes. */
const minSize = 65_536

const megabytes = (bytes: number): string => (bytes / 1e6).toLocaleString(undefined, { maximumFractionDigits: 1 })

async function collect<T> (items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}

export function showAlbum ({ user, token, maxBytes, api, gateway }: Session, signOut: () => void): void {
  const client = new ClusterClient({ url: api, credentials: { token } })
  const [status, problems] = [find('[role=status]'), find('#album [role=alert]')]
  const cards = new Map<string, HTMLElement>()
  let links: PrivateLink[] = []
  const linksTo = ({ cid }: NameVersion): PrivateLink[] => links.filter((link) => link.cid === cid)

  const failedTo = (action: string) => (error: unknown): void => {
    // The token has expired or was revoked.
    if (error instanceof ApiError && error.code === 401) signOut()
    else problems.append(`Could not ${action}: ${(error as Error).message}.\n`)
  }

  /** Waits for a change, and then shows the new state of the album. */
  function run (action: string, change: Promise<unknown>): void {
    problems.textContent = ''
    change.catch(failedTo(action)).then(refresh).catch(failedTo('load the album'))
  }

  async function refresh (): Promise<void> {
    const photos = (await collect(client.names.list())).map(({ current }) => current)
    links = await collect(client.links.list())
    find('ul').replaceChildren(...photos.sort((one, other) => other.number - one.number).map(cardOf))
    find('#empty').hidden = photos.length > 0
    const used = photos.reduce((sum, { size }) => sum + Math.max(size, minSize), 0)
    find<HTMLProgressElement>('progress').value = used / maxBytes
    status.textContent = `${megabytes(used)} of ${megabytes(maxBytes)} MB used`
  }

  async function upload (files: readonly File[]): Promise<void> {
    for (const file of files) {
      status.textContent = `Adding ${file.name}…`
      // The ID keeps a photo from replacing another one with the same file name.
      const name = `users/${user}/${crypto.randomUUID()}/${file.name}`
      await client.names.publish(name, file).catch(failedTo(`add ${file.name}`))
    }
  }

  async function share ({ cid }: NameVersion): Promise<void> {
    const url = gateway + (await client.links.create({ cid })).urlPath
    find<HTMLInputElement>('#link input').value = url
    find('#link form').onsubmit = () => void navigator.clipboard.writeText(url).catch(failedTo(`copy ${url}`))
    find<HTMLDialogElement>('#link').showModal()
  }

  async function unshare (photo: NameVersion): Promise<void> {
    for (const { id } of linksTo(photo)) {
      const { unconfirmed } = await client.links.revoke(id)
      if (unconfirmed.length > 0) throw new Error('a server is unreachable, and may serve the link until it reconnects')
    }
  }

  function cardOf (photo: NameVersion): HTMLElement {
    const card = cards.get(photo.cid) ?? newCard(photo)
    cards.set(photo.cid, card)
    const isShared = linksTo(photo).length > 0
    find('.share', card).textContent = isShared ? 'Unshare' : 'Share'
    find('.share', card).onclick = () => isShared ? run('unshare', unshare(photo)) : run('share', share(photo))
    return card
  }

  function newCard (photo: NameVersion): HTMLElement {
    const card = find('li', document.importNode(find<HTMLTemplateElement>('template').content, true))
    const [image, title] = [find<HTMLImageElement>('img', card), photo.name.split('/').at(-1) ?? '']
    image.alt = find('h2', card).textContent = title
    // An <img> cannot send the token, so the client downloads the photo.
    client.names.read(photo).then((blob) => image.src = URL.createObjectURL(blob), failedTo(`load ${title}`))
    find('.open', card).onclick = () => {
      Object.assign(find('#viewer img'), { src: image.src, alt: title })
      find<HTMLDialogElement>('#viewer').showModal()
    }
    find('.remove', card).onclick = () => {
      if (!confirm(`Remove ${title}?`)) return
      run(`remove ${title}`, client.names.remove(photo.name).then(() => URL.revokeObjectURL(image.src)))
    }
    return card
  }

  const picker = find<HTMLInputElement>('[type=file]')
  find('#add').onclick = () => picker.click()
  picker.onchange = () => {
    run('add the photos', upload([...picker.files ?? []]))
    picker.value = ''
  }
  document.ondragover = (event) => event.preventDefault()
  document.ondrop = (event) => {
    event.preventDefault()
    run('add the photos', upload([...event.dataTransfer?.files ?? []]))
  }
  find('#sign-out').onclick = signOut
  find('#album h1').textContent = `${user}’s photos`
  find('#album').hidden = false
  refresh().catch(failedTo('load the album'))
}

/** Follows every link of the gateway's folder pages, on each kind of mount. */
import type { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { Gateway } from '../../../../src/api/gateway/gateway.ts'
import type { LinkSource } from '../../../../src/api/gateway/link-mount.ts'
import { maxPreviews } from '../../../../src/api/gateway/pages/folder-slice.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { TestContent } from './content.ts'

const photos = Array.from({ length: maxPreviews + 1 }, (_, index) => `${index} #.jpg`)
/** The folders by path, with the names of their files. `ipfs` and `name` are also the prefixes of mounts. */
const folders: Readonly<Record<string, readonly string[]>> = {
  '': ['_headers', 'a:b', '%2F?#"&\\'],
  'ipfs/': ['_headers'],
  'ipfs/name/': photos,
  'ipfs/name/ą ę?/': ['źł.txt']
}
const contentOf = (path: string): string => `<${encodeURI(path)}>`

async function store (peer: TestContent, path = ''): Promise<CID> {
  const files = (folders[path] ?? []).map((name) => [name, contentOf(path + name)] as const)
  const child = Object.keys(folders).find((each) => each.length > path.length)
  const below = child === undefined ? {} : { [child.slice(path.length, -1)]: await store(peer, child) }
  return await peer.directory({ ...Object.fromEntries(files), ...below })
}

async function setUp () {
  const peer = new TestContent({ subdomainHost: 'gw.test', siteHosts: ['site.test'], ipns: ['dns.example.org'] })
  const root = await peer.share(await store(peer))
  for (const name of ['team/docs', 'site:site.test']) peer.publish(name, root)
  const above = await peer.share(await peer.directory({ web: root }))
  peer.resolveName.mockResolvedValue({ path: `/ipfs/${above}/web`, ttl: 60_000, expiresAt: Infinity })
  const links: LinkSource = {
    open: async () => ({
      pin: pinWith(above),
      followsLinks: true,
      link: { pin: above, content: root, path: 'web', label: '', createdAt: 0, creator: { id: '', name: '' } }
    })
  }
  const { content, connector, resolveName, clock } = peer
  const [members, log] = [{ fetchNow: async () => undefined }, silentLogger.forComponent('gateway')]
  const gateway = new Gateway(
    { content, connector, members, links, resolveName, isSyncing: () => false, clock, log },
    () => peer.config
  )
  const get = async ({ href: url, host }: URL): Promise<Response> => {
    const request = { method: 'GET', url, headers: new Headers({ host }), body: null }
    return (await gateway.fetch({ ...request, signal: new AbortController().signal })).response
  }
  return { root, get }
}

const linksIn = (html: string, page: URL): URL[] =>
  Array.from(html.matchAll(/ (?:href|src)="(.*?)"/g), ([, href = '']) => new URL(href, page))

it.each([
  'http://localhost/ipfs/ROOT/',
  'http://localhost/name/team%2Fdocs/',
  'http://localhost/ipns/dns.example.org/',
  'http://localhost/s/token/',
  'http://ROOT.ipfs.gw.test:8080/',
  'http://dns-example-org.ipns.gw.test/',
  'http://dns.example.org/',
  'http://site.test/'
])('links every file, archive and higher folder of %s, without a redirect or a dead link', async (address) => {
  const { root, get } = await setUp()
  const top = new URL(address.replace('ROOT', root.toString()))
  const pathOf = ({ pathname }: URL): string => decodeURIComponent(pathname.slice(top.pathname.length))
  const all = Object.entries(folders).flatMap(([path, names]) => names.map((name) => path + name))
  const found = new Set<string>()
  const queue = new Set([top.href])
  for (const href of queue) {
    const url = new URL(href)
    const [response, path] = [await get(url), pathOf(url)]
    const body = await response.text()
    expect([href.startsWith(top.href), response.status], href).toEqual([true, 200])
    const format = url.searchParams.get('format')
    found.add(format === null ? path : `${path}?${format}`)
    if (folders[path] === undefined) expect(body).toBe(contentOf(path))
    else if (format !== null) {
      expect(response.headers.get('content-type')).toContain(format)
      expect(all.filter((file) => body.includes(contentOf(file)))).toEqual(all.filter((file) => file.startsWith(path)))
    } else {
      for (const link of linksIn(body, url)) queue.add(link.href)
      // The page of one photo links only to its own folder.
      if (url.searchParams.has('view')) continue
      const higher = Object.keys(folders).filter((each) => each.length < path.length)
      const linked = (part: RegExp): string[] => linksIn(part.exec(body)?.[0] ?? '', url).map(pathOf)
      expect(linked(/<nav class="trail".*?<\/nav>/).filter((each) => each !== path), href).toEqual(higher)
      expect(linked(/.*parent folder/), href).toEqual(higher.slice(-1))
    }
  }
  const files = all.filter((file) => file !== '_headers' || top.pathname !== '/')
  const pages = Object.keys(folders).flatMap((path) => [path, `${path}?zip`, `${path}?tar`])
  const thumbnails = photos.map((name) => `ipfs/name/${name}?thumbnail`)
  expect(found).toEqual(new Set([...files, ...pages, ...thumbnails]))
})

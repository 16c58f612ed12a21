/** Reads the links of git-raw blocks, as kubo's go-ipld-git does. JavaScript has no maintained library for them. */
import { fromHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { create } from 'multiformats/hashes/digest'

export const gitRawCode = 0x78
const sha1Code = 0x11
const sha1Length = 20

function linkTo (digest: Uint8Array): CID {
  if (digest.length !== sha1Length) throw new Error('a git object ID must have 20 bytes')
  return CID.createV1(gitRawCode, create(sha1Code, digest))
}

/**
 * Returns the links of a git tree, whose entries have the form `<mode> <name>\0<ID>`. As in kubo, the commits of
 * submodules are included.
 */
function treeLinks (body: Uint8Array): CID[] {
  const links: CID[] = []
  for (let start = 0; start < body.length;) {
    const id = body.indexOf(0, start) + 1
    if (id === 0) throw new Error('a git tree entry is truncated')
    start = id + sha1Length
    links.push(linkTo(body.subarray(id, start)))
  }
  return links
}

/**
 * Returns the links in the header lines that match `header`. Headers end at the first empty line. Continuation lines,
 * as used in signatures, start with a space.
 */
function headerLinks (body: Uint8Array, header: RegExp): CID[] {
  const links: CID[] = []
  for (const line of new TextDecoder().decode(body).split(/\r?\n/)) {
    if (line === '') break
    const name = header.exec(line)?.[0]
    if (name === undefined) continue
    const id = line.slice(name.length)
    if (!/^[\da-f]{40}$/i.test(id)) throw new Error('a git object ID must have 40 hexadecimal digits')
    links.push(linkTo(fromHex(id)))
  }
  return links
}

/** Returns the links of an uncompressed git object: `<type> <size>\0<body>`. */
export function gitLinks (bytes: Uint8Array): CID[] {
  const start = bytes.subarray(0, 32).indexOf(0) + 1
  const body = bytes.subarray(start)
  switch (new TextDecoder().decode(bytes.subarray(0, start)).split(' ')[0]) {
    case 'blob':
      return []
    case 'tree':
      return treeLinks(body)
    case 'commit':
      return headerLinks(body, /^(?:tree|parent|mergetag object) /)
    case 'tag':
      return headerLinks(body, /^object /)
    default:
      throw new Error('not a git blob, tree, commit or tag')
  }
}

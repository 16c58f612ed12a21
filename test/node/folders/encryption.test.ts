/** Tests `publish --encrypt-to` against simulated servers. */
import { Decrypter } from 'age-encryption'
import { CID } from 'multiformats/cid'
import { readdir, rm, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { decryptionWith, generateKey } from '../../../src/content/encryption/age.ts'
import { openNameCipher } from '../../../src/content/encryption/name-cipher.ts'
import { contentOf, StoredNode, type TreeNode, withCipher } from '../../../src/content/versions/merge/nodes.ts'
import type { Names } from '../../../src/content/versions/names.ts'
import { Family, settleFiles } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

/** Returns the plaintext and the CID of each file of the current version. */
async function stored (family: Family, identity: string) {
  const [{ current }, { peer }, decrypter] = [await family.state(), family.member(0), new Decrypter()]
  const [texts, cids]: [Record<string, string>, Record<string, string>] = [{}, {}]
  decrypter.addIdentity(identity)
  async function read (path: string, node: TreeNode): Promise<void> {
    for (const [name, entry] of await node.entries() ?? []) await read(path === '' ? name : `${path}/${name}`, entry)
    const content = node instanceof StoredNode ? await node.content() : undefined
    if (content?.kind !== 'file') return
    const chunks: Uint8Array[] = []
    for await (const chunk of content.chunks()) chunks.push(chunk)
    texts[path] = await decrypter.decrypt(Buffer.concat(chunks), 'text')
    cids[path] = String(node.cid)
  }
  const blockGet = async (cid: CID) => await peer.block?.(cid, { root: CID.parse(current.cid) }) ?? expect.unreachable()
  const { nameKey } = current
  const cipher = nameKey && (async () => await openNameCipher(nameKey, await decryptionWith([identity])))
  await family.complete(read('', contentOf(current, withCipher(blockGet, cipher))))
  return { texts, cids }
}

async function published (...flags: string[]) {
  const [family, key] = [await Family.start(), await generateKey()]
  const owner = await family.person()
  await owner.write({ a: 'one', 'sub/b': 'two', 'sub/c': 'three', 'sub/d': 'four', 'sub/e': 'five' })
  await owner.publish('--encrypt-to', key.recipient, ...flags)
  return { family, owner, ...key, read: async () => await stored(family, key.identity) }
}

it.each([[[]], [['--merge']]])('stores only changed files, and moves renamed ones %j', async (flags) => {
  settleFiles()
  const { family, owner, read } = await published(...flags)
  const first = await read()
  expect(await owner.publish('--wait')).toContain('is unchanged')
  await owner.write({ a: 'ONE' })
  expect(await owner.publish('--dry-run')).toContain('0 added, 1 changed, 0 removed')
  expect(await owner.publish()).toContain('Uploaded 1 file')
  await owner.move('sub', 'other')
  await owner.move('other/e', 'top')
  await owner.write({ 'other/c': 'THREE', 'other/d': null })
  expect(await owner.publish()).toContain('Uploaded 1 file')
  const last = await read()
  expect(last.texts).toEqual(owner.files)
  expect(last.cids).toMatchObject({ 'other/b': first.cids['sub/b'], top: first.cids['sub/e'] })
  expect(await owner.publish()).toContain('is unchanged')
  expect(await family.otherPins()).toEqual([])
})

it('keeps the ciphertext of a file whose time has changed, except with --full', async () => {
  const { family, owner, read } = await published('--preserve-mtime')
  const before = await family.files('photos', 0, '--ciphertext')
  expect(await owner.publish()).toContain('is unchanged')
  await utimes(join(owner.folder, 'a'), 1000, 1000)
  expect(await owner.publish()).toContain('0 added, 1 changed')
  expect(await family.files('photos', 0, '--ciphertext')).toEqual(before)
  expect(await owner.publish('--full')).toContain('0 added, 5 changed')
  expect((await read()).texts).toEqual(owner.files)
  expect(await family.otherPins()).toEqual([])
})

it('turns encryption on and changes the keys only if asked to', async () => {
  const [family, one, two] = [await Family.start(), await generateKey(), await generateKey()]
  const owner = await family.person()
  await owner.write({ a: 'one', b: 'two' })
  await owner.publish()
  for (const [key, warning] of [[one, 'keep their plaintext'], [two, 'pin erase']] as const) {
    const args = ['publish', owner.folder, '--name', 'photos', '--encrypt-to', key.recipient]
    expect(await owner.run(...args)).toMatchObject({ code: 1, stderr: expect.stringContaining('--change-r') as string })
    expect(await owner.publish()).toContain('is unchanged')
    expect(await owner.succeed(...args, '--change-recipients')).toContain(warning)
    expect((await stored(family, key.identity)).texts).toEqual(owner.files)
  }
  expect(await owner.publish()).toContain('is unchanged')
  expect(await family.otherPins()).toEqual([])
})

it('never publishes plaintext once a folder is encrypted', async () => {
  const { family, owner, read } = await published()
  const refusal = async (...args: string[]): Promise<string> => {
    const { code, stderr } = await owner.run('publish', ...args)
    expect(code).toBe(1)
    return stderr
  }
  expect(await refusal(owner.folder, '--name', 'photos', '--share')).toContain('cannot be shared')
  expect(await refusal(owner.folder, '--site', 'example.com')).toContain('cannot be shared')
  expect(await refusal(owner.folder, '--name', 'phtos')).toContain('has no keys')
  expect(await refusal((await family.state()).current.content, '--name', 'photos')).toContain('is encrypted')
  await owner.succeed('name', 'rm', 'photos', '--yes')
  await owner.publish()
  expect((await read()).texts).toEqual(owner.files)
  const bases = join(owner.env.XDG_STATE_HOME, 'pinswarm', 'folders')
  for (const folder of [bases, join(owner.folder, '.pinswarm')]) {
    for (const file of await readdir(folder)) await writeFile(join(folder, file), 'damaged')
  }
  expect(await refusal(owner.folder, '--name', 'photos')).toContain('does not know its keys')
  await owner.succeed('name', 'rm', 'photos', '--yes')
  expect(await refusal(owner.folder, '--name', 'photos')).toContain('has no keys')
  await rm(bases, { recursive: true })
  expect(await refusal(owner.folder, '--name', 'photos')).toContain('has no keys')
})

it('remembers the keys of a first publish that could not reach the server', async () => {
  const [family, { recipient, identity }] = [await Family.start(), await generateKey()]
  const owner = await family.person()
  await owner.write({ a: 'one' })
  vi.spyOn(family.member(0).peer.names as Names, 'get').mockRejectedValueOnce(new Error('unavailable'))
  expect((await owner.run('publish', owner.folder, '--name', 'photos', '--encrypt-to', recipient)).code).not.toBe(0)
  await owner.publish()
  expect((await stored(family, identity)).texts).toEqual(owner.files)
})

it('says that rescued files do not get the new keys', async () => {
  const [family, { recipient }] = [await Family.start(), await generateKey()]
  const [owner, relative] = [await family.person(), await family.person()]
  await owner.write({ a: 'one' })
  await owner.publish()
  await relative.write({ b: 'two' })
  await relative.publish('--merge')
  const output = await owner.publish('--encrypt-to', recipient, '--change-recipients')
  expect(output).toContain('These files are not encrypted to the new keys')
  expect(output).not.toContain('--merge')
})

it("merges visible file names with public keys only, and rescues other people's ciphertext once", async () => {
  const { family, owner, recipient, read } = await published('--visible-names')
  const relative = await family.person(1)
  await relative.write({ a: 'other', theirs: 'six' })
  expect(await relative.publish('--merge', '--encrypt-to', recipient)).toContain('Both sides changed a')
  expect(await relative.publish()).toContain('is unchanged')
  expect(Object.values((await read()).texts).sort()).toEqual([...Object.values(owner.files), 'other', 'six'].sort())
  const { theirs } = await family.files('photos', 0, '--ciphertext')
  expect(await owner.publish()).toContain('2 files that this folder never had')
  expect(await owner.publish()).toContain('is unchanged')
  const [pin, ...others] = await family.otherPins()
  expect(others).toEqual([])
  expect(await family.files(pin, 0, '--ciphertext')).toMatchObject({ theirs })
})

it('stores a single file once', async () => {
  const [family, key] = [await Family.start(), await generateKey()]
  const owner = await family.person()
  const args = ['publish', join(owner.folder, 'a'), '--name', 'photos']
  await owner.write({ a: 'one' })
  await owner.succeed(...args, '--encrypt-to', key.recipient)
  expect(await owner.succeed(...args)).toContain('is unchanged')
  await owner.write({ a: 'two' })
  await owner.succeed(...args)
  expect((await stored(family, key.identity)).texts).toEqual({ '': 'two' })
  expect(await family.otherPins()).toEqual([])
})

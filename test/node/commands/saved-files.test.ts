/**
 * Tests each kind of input file in the encodings that editors and Windows produce. Each variant must either parse to
 * the same result as the plain UTF-8 file or cause an error that names the problem.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { readCertificate } from '../../../node/apis/certificate-files.ts'
import { runService } from '../../../node/commands/service/program.ts'
import { folderAt, loadFolder } from '../../../node/folder/folder.ts'
import { createIdentity, identityText, loadIdentity } from '../../../node/folder/identity.ts'
import { readTokens } from '../../../node/folder/tokens.ts'
import { readPeerstore } from '../../../node/transport/peerstore-file.ts'
import { encodeTokens, newToken } from '../../../src/api/auth/tokens.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { configText, encodeConfig } from '../../../src/config/encode.ts'
import type { JsonObject } from '../../../src/config/json.ts'
import { fetchSource } from '../../../src/config/source.ts'
import { latin1, utf16 } from '../../src/base/input/encodings.ts'
import { certificate } from '../http/certificate.ts'
import { runInProcess } from './run-in-process.ts'

const cid = 'bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq'
const member = '12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'
const folder = folderAt(await mkdtemp(join(tmpdir(), 'pinswarm-saved-')))
const log = silentLogger.forComponent('config')
const env = { IPFS_CLUSTER_PATH: folder.path }

/** A file's text and the function that parses it. */
interface Format {
  readonly name: string
  readonly text: string
  readonly read: (bytes: Uint8Array) => Promise<unknown>
}

const config: JsonObject = encodeConfig(defaultConfig({ peername: 'Zürich', secret: '11'.repeat(32), ipfs: 'helia' }))
const pin = (name: string): string =>
  JSON.stringify({ cid, name, replication_factor_min: -1, replication_factor_max: -1, metadata: { Ort: 'Köln' } })
const identity = await createIdentity()
const { record } = await newToken({ owner: 'jörg', scopes: ['read'] }, 0)
const { cert, key } = certificate()

/** Returns a function that writes bytes to the file and then calls `read` on it. */
const inFile =
  (name: string, read: (path: string) => Promise<unknown>) => async (bytes: Uint8Array): Promise<unknown> => {
    await writeFile(folder.at(name), bytes)
    return await read(folder.at(name))
  }

/** Imports the file and returns the peer's exported pins. */
async function imported (path: string): Promise<unknown> {
  const { code, stderr } = await runInProcess(runService, ['state', 'import', '-f', path], { env })
  if (code !== 0) throw new Error(stderr)
  return (await runInProcess(runService, ['state', 'export'], { env })).stdout
}

const formats: readonly Format[] = [
  {
    name: 'service.json',
    text: `${configText(config)}\n`,
    read: inFile('service.json', async () => (await loadFolder(folder, {}, log)).config)
  },
  {
    name: 'configuration of a follower',
    text: configText(config),
    read: async (bytes) =>
      await fetchSource('http://x/y', { fetch: async () => await Promise.resolve(new Response(bytes as BodyInit)) })
  },
  {
    name: 'identity.json',
    text: identityText(identity).replace('{', '{ "note": "Büro",'),
    read: inFile('identity-of.json', async (path) => (await loadIdentity(path, {}))?.peerId.toString())
  },
  { name: 'pins as JSON lines', text: `${pin('Zürich')}\n${pin('Öland')}\n`, read: inFile('pins.json', imported) },
  {
    name: 'pins as a JSON array',
    text: `[\n  ${pin('Zürich')},\n  ${pin('Öland')}\n]\n`,
    read: inFile('pins.json', imported)
  },
  {
    name: 'tokens.json',
    text: encodeTokens([record]),
    read: inFile('tokens.json', async () => await readTokens(folder))
  },
  {
    name: 'a certificate',
    text: `Büro\n${cert}`,
    read: inFile('cert.pem', async () => {
      await writeFile(folder.at('key.pem'), key)
      return (await readCertificate(folder, 'api.restapi.ssl', 'cert.pem', 'key.pem'))?.cert.toString().trim().split(
        /\s+/
      )
    })
  }
]

/** The encodings to test. Each has the expected error, or `same` if it must parse like the plain UTF-8 file. */
const variants: ReadonlyArray<readonly [string, (text: string) => Uint8Array, 'same' | RegExp]> = [
  ['with a byte-order mark', (text) => Buffer.from(`\uFEFF${text}`), 'same'],
  ['in UTF-16LE, as saved by Windows PowerShell', (text) => utf16(text.replaceAll('\n', '\r\n'), 'little'), 'same'],
  ['in UTF-16BE', (text) => utf16(text, 'big'), 'same'],
  ['with Windows line endings', (text) => Buffer.from(text.replaceAll('\n', '\r\n')), 'same'],
  ['with blank lines around it', (text) => Buffer.from(`\n\n${text}\n \n`), 'same'],
  ['in Windows-1252', latin1, /: line \d+ is not valid UTF-8: save it as UTF-8/],
  [
    'in UTF-16 without a byte-order mark',
    (text) => utf16(text, 'little').subarray(2),
    /UTF-16 without a byte-order mark: save it as UTF-8|is not valid UTF-8: save it as UTF-8/
  ]
]

beforeAll(async () => {
  await writeFile(folder.config, configText(config))
  await writeFile(folder.identity, identityText(identity))
})
afterAll(async () => {
  await rm(folder.path, { recursive: true, force: true })
})

describe.each(formats)('$name', ({ text, read }) => {
  test.each(variants)('gives the same result or a clear error when the file is saved %s', async (_, save, expected) => {
    const clean = await read(Buffer.from(text))
    expect(clean).toBeTruthy()
    if (expected === 'same') expect(await read(save(text))).toEqual(clean)
    else await expect(read(save(text))).rejects.toThrow(expected)
    // Restore the configuration, which the other tests need.
    await writeFile(folder.config, configText(config))
  })
})

test.each<[string, string, string]>([
  ['a trailing comma', '{"cluster": {},\n}', 'service.json: not valid JSON at line 2 column 1'],
  ['a comment', '{\n  // mine\n  "cluster": {} }', 'service.json: not valid JSON at line 2 column 3'],
  ['typographic quotes', '{\n  “cluster”: {} }', 'service.json: not valid JSON at line 2 column 3'],
  ['an unquoted string', '{"cluster": {\n    "peername": vm }}', 'service.json: not valid JSON at line 2 column 17']
])('service.json with %s is rejected with the error position', async (_, text, message) => {
  await expect(inFile('service.json', async () => await loadFolder(folder, {}, log))(Buffer.from(text))).rejects
    .toThrow(message)
  await writeFile(folder.config, configText(config))
})

test('keys are case-insensitive, except component names and user-defined keys', async () => {
  const upper = configText(config).replaceAll(
    /"([a-z_]+)":/g,
    (whole, name: string) =>
      [
          'restapi',
          'pinsvcapi',
          'ipfsproxy',
          'crdt',
          'helia',
          'stateless',
          'pubsubmon',
          'balanced',
          'disk',
          'pinqueue',
          'tags',
          'metrics',
          'tracing',
          'leveldb',
          'group'
        ].includes(name)
        ? whole
        : `"${name.toUpperCase()}":`
  )
  expect(upper).toContain('"CLUSTER": {')
  const read = inFile('service.json', async () => (await loadFolder(folder, {}, log)).config)
  // `tags` is left in lower case, because it is both a component name and a key of that component.
  expect(await read(Buffer.from(upper))).toEqual(await read(Buffer.from(configText(config))))
  expect(
    await inFile('identity-of.json', async (path) => (await loadIdentity(path, {}))?.peerId.toString())(
      Buffer.from(identityText(identity).replace('"id"', '"ID"').replace('"private_key"', '"Private_Key"'))
    )
  ).toBe(identity.peerId.toString())
  expect(
    await inFile('pins.json', imported)(
      Buffer.from(pin('Zürich').replace('"name"', '"Name"').replace('"cid"', '"Cid"'))
    )
  ).toContain('"name":"Zürich"')
})

test('reading a peerstore file returns its addresses and logs encoding errors', async () => {
  const errors: string[] = []
  const read = async (bytes: Uint8Array): Promise<readonly string[]> => {
    await writeFile(folder.at('peerstore'), bytes)
    return (await readPeerstore(folder.at('peerstore'), {
      ...log,
      error: (...values: unknown[]) => {
        errors.push(values.map(String).join(' '))
      }
    })).map(String)
  }
  const address = `/ip4/192.0.2.1/tcp/9096/p2p/${member}`
  const text = `# Büro\n${address}\n`
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(`\uFEFF${address}`),
    utf16(text, 'little'),
    Buffer.from(text.replaceAll('\n', '\r\n')),
    Buffer.from(text.replaceAll('\n', '\r'))
  ]) expect(await read(bytes)).toEqual([address])
  expect(errors).toEqual([])
  expect(await read(latin1(text))).toEqual([address])
  expect(errors).toEqual([expect.stringContaining('peerstore: line 1 is not valid UTF-8: save it as UTF-8')])
})

test('rejects a DER certificate with an error that names the format', async () => {
  const der = Buffer.from(cert.replaceAll(/-----[^-]+-----|\s/g, ''), 'base64')
  await writeFile(folder.at('cert.der'), der)
  await expect(readCertificate(folder, 'api.restapi.ssl', 'cert.der', 'key.pem')).rejects.toThrow(
    /^api\.restapi\.ssl_cert_file: .*cert\.der is in DER or PKCS #12 format\. Convert it to PEM \(Base64\)$/
  )
})

test('state import rejects a list of CIDs and suggests pin add --from', async () => {
  await expect(inFile('pins.json', imported)(Buffer.from(`${cid}\n`))).rejects.toThrow(
    'expected a JSON object, found "b" at line 1 column 1. To pin a list of CIDs, start pinswarm and run: pinswarm pin add --from FILE'
  )
})

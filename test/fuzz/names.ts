/** The decoders that concern names: RPC methods of tabs, a folder's record, a site's special files and usage samples. */
import { decodeIgnoreFile } from '../../node/folders/disk/ignore-file.ts'
import { decodeAges } from '../../node/folders/record/trash.ts'
import { decodeDescription, decodeRequest } from '../../src/api/pinsvc/customers/request-record.ts'
import { concat } from '../../src/base/encoding/bytes.ts'
import { checksum } from '../../src/base/encoding/checksum.ts'
import { nameOfBytes } from '../../src/base/encoding/file-names.ts'
import { parseJson } from '../../src/base/encoding/go/json.ts'
import { withoutPassword } from '../../src/content/sites/headers.ts'
import { followLinks } from '../../src/content/sites/symlinks.ts'
import { correctionJson } from '../../src/content/versions/edit-json.ts'
import { versionJson } from '../../src/content/versions/version-json.ts'
import { decodeSample, encodeSample, type Sample } from '../../src/features/customers/samples.ts'
import { decodeErasure } from '../../src/features/editing/open-erasures.ts'
import { decodeFolderRecord, encodeFolderRecord, type StoredRecord } from '../../src/features/folders/record-codec.ts'
import { emptyRecord } from '../../src/features/folders/record.ts'
import { readPublish } from '../../src/features/publishing/publish-decoder.ts'
import { readDenylist } from '../../src/features/sharing/denylists/read-denylist.ts'
import type { PublishPart } from '../../src/network/rpc/methods.ts'
import { each } from '../contract/ipfs-connector.ts'
import { collect } from '../contract/values.ts'
import { sampleRecord } from '../src/content/versions/versions.ts'
import type { Decoder } from './decoder.ts'

const errors = ['DecodeError', 'InvalidValueError']
const publish =
  `{"name":"n","source":{"kind":"edit","remove":["a"],"move":[{"from":"d","to":"e/f"}],"restore":[{"path":"g","version":"h"}]},"options":{"keep":2,"replaces":[],"share":true,"nameKey":{"id":"0a","sealed":"YWdl"},"replacesNameKey":true}}
{"kind":"file","path":"b","mode":420,"mtimeNs":"-15"}

{"kind":"symlink","path":"c","target":"b"}
{"kind":"end"}`

const record: StoredRecord = {
  ...emptyRecord('photos'),
  merges: true,
  recipients: ['age1'],
  exclusions: [{ given: 'a', working: '/', lines: ['a'], patterns: ['/a'] }],
  excluded: { x: 'a' },
  sending: { request: 'r', entries: [{ path: 'b', storedAt: 'c', isFolder: false }] },
  seal: { inode: '1', birth: '2', checksums: ['3'] },
  base: new Map([
    ['', { isFolder: true, isMount: true }],
    ['a/b', {
      isFolder: false,
      cid: 'bafkqaaa',
      digest: '0:x',
      version: { author: 'a', number: 1, line: 'l' },
      mode: 0o600,
      storedMode: 0o644,
      earlier: ['e']
    }]
  ])
}

/** Yields a part for each line. An empty line is content. */
async function* partsOf (bytes: Uint8Array): AsyncGenerator<PublishPart> {
  for (const json of new TextDecoder().decode(bytes).split('\n')) yield { json, data: bytes }
}

export const nameDecoders: readonly Decoder[] = [
  {
    name: 'name-publish',
    errors,
    seeds: () => [new TextEncoder().encode(publish)],
    decode: async (bytes) => {
      const { source } = await readPublish(partsOf(bytes))
      for await (const entry of source.kind === 'path' ? [] : source.entries) {
        if (entry.kind === 'file') await collect(entry.content)
      }
    }
  },
  {
    name: 'upload-correction',
    errors,
    seeds: () => [new TextEncoder().encode('{"remove":["a"],"keep":["b/c"]}')],
    decode: (bytes) => correctionJson.decode(parseJson(nameOfBytes(bytes)), 'correction', true)
  },
  {
    name: 'name-version',
    errors,
    seeds: () => [
      new TextEncoder().encode(JSON.stringify(versionJson.encode({ ...sampleRecord, cid: 'a', shared: true })))
    ],
    decode: (bytes) => versionJson.decode(parseJson(new TextDecoder().decode(bytes)), 'version')
  },
  {
    name: 'folder-record',
    errors,
    seeds: () => [new TextEncoder().encode(encodeFolderRecord(record))],
    decode: (bytes) => decodeFolderRecord(new TextDecoder().decode(bytes))
  },
  {
    name: 'trash-ages',
    errors: [],
    seeds: () => [new TextEncoder().encode('1800000000000\n86400000 2027-01-08 10.00.00 0123abcd\n')],
    decode: (bytes) => decodeAges(new TextDecoder().decode(bytes))
  },
  {
    name: 'ignore-file',
    errors: [],
    seeds: () => [Buffer.from('\uFEFFa\r\n/b\n'), Buffer.from('\uFEFFa\r\nb\n', 'utf16le')],
    decode: (bytes) => decodeIgnoreFile(Buffer.from(bytes), 'file')
  },
  {
    name: 'site-headers',
    errors: ['PinRefusedError'],
    seeds: () => [new TextEncoder().encode('/*\r\n  # Basic-Auth: a:b\n  X-Frame-Options: DENY\n')],
    decode: async (bytes) => await collect(withoutPassword(each([bytes.subarray(0, 9), bytes.subarray(9)])))
  },
  {
    name: 'usage-sample',
    errors,
    seeds: () => [new TextEncoder().encode('7\nana 65536\n-b_1 9007199254740993\nben 0 1 2 3')],
    // The input gets its checksum here, because no mutation would pass it.
    decode: (body) => {
      const sum = checksum('/customers/usage/2027-01-31', body).toString(16).padStart(8, '0')
      return decodeSample('2027-01-31', concat([new TextEncoder().encode(`${sum}\n`), body]))
    },
    encode: (sample: Sample) => encodeSample('2027-01-31', sample).subarray(9)
  },
  {
    name: 'pin-request',
    errors: [],
    seeds: () => [
      new TextEncoder().encode(
        '{"id":"a-b","name":"n","meta":{"a":"b"},"created":"c","cid":"bafkqaaa","origins":["/ip4/192.0.2.1/tcp/1"],"owner":"ana","max_bytes":65536,"share":true,"deadline":1,"failure":"f"}'
      )
    ],
    decode: (bytes) => [decodeRequest, decodeDescription].map((decode) => decode(new TextDecoder().decode(bytes)))
  },
  {
    name: 'denylist',
    errors,
    seeds: () => [
      new TextEncoder().encode(
        `version: 1\nhints: {a: b}\n---\n# note\n/ipfs/bafkqaaa/a%20b/* a:b\n!/ipns/example.org/a\n//${
          'ab'.repeat(32)
        }\n//Qm${'a'.repeat(44)}`
      )
    ],
    decode: async (bytes) => await (await readDenylist([bytes])).list.verdictOf('example.org', 'a')
  },
  {
    name: 'erasure',
    errors: [],
    seeds: () => [
      new TextEncoder().encode(
        '{"name":"a","reason":"kubo","requested_at":1,"target":[{"cid":"bafkqaaa","max_depth":-1}]}'
      )
    ],
    decode: decodeErasure
  },
  {
    name: 'site-links',
    errors: [],
    seeds: () => [new TextEncoder().encode('1/./a\n../2/\na/b/..')],
    // Line N is the target of the link named N, and every other name is a folder.
    decode: async (bytes) => {
      const links = new TextDecoder().decode(bytes).split('\n')
      return await followLinks('', ['a', '0'], (_, name) => ({ node: name, link: links[Number(name)] }))
    }
  }
]

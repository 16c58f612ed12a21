/** The decoders of the RPC methods through which tabs change names. */
import { parseJson } from '../../src/encoding/go/json.ts'
import { readPublish } from '../../src/names/publish-decoder.ts'
import { versionJson } from '../../src/names/version-json.ts'
import type { PublishPart } from '../../src/rpc/methods.ts'
import { collect } from '../contract/values.ts'
import { sampleRecord } from '../names/versions.ts'
import type { Decoder } from './decoder.ts'

const errors = ['DecodeError', 'InvalidValueError']
const publish = `{"name":"n","source":{"kind":"edit","remove":["a"]},"options":{"keep":2,"replaces":[],"share":true}}
{"kind":"file","path":"b"}

{"kind":"symlink","path":"c","target":"b"}
{"kind":"end"}`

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
    name: 'name-version',
    errors,
    seeds: () => [
      new TextEncoder().encode(JSON.stringify(versionJson.encode({ ...sampleRecord, cid: 'a', shared: true })))
    ],
    decode: (bytes) => versionJson.decode(parseJson(new TextDecoder().decode(bytes)), 'version')
  }
]

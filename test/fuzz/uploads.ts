/** Fuzzes the sparse form of an uploaded file, and the record of an unfinished upload. */
import * as dagPb from '@ipld/dag-pb'
import { hashPart } from '../../src/api/client/sparse/sparse-content.ts'
import { concat } from '../../src/base/encoding/bytes.ts'
import { blockOf } from '../../src/content/versions/record.ts'
import { hashBytes, partHeader, sparseParts } from '../../src/content/versions/sparse-file.ts'
import { decodeUploadList } from '../../src/features/publishing/unfinished/upload-records.ts'
import { type Decoder, pieces, readAll } from './decoder.ts'

const list = blockOf(dagPb.code, dagPb.encode({ Links: [{ Hash: blockOf(0x55, Uint8Array.of(1)).cid, Tsize: 1 }] }))
const header = new TextEncoder().encode('{"time":1,"bytes":1,"holders":["a"],"denials":"b"}\n')

export const uploadDecoders: readonly Decoder[] = [
  {
    name: 'sparse-file',
    errors: ['DecodeError'],
    seeds: () => [concat([partHeader('bytes', 2), Uint8Array.of(1, 2), hashPart('kept', new Uint8Array(hashBytes))])],
    decode: async (bytes) => await readAll(sparseParts(pieces(bytes)))
  },
  {
    name: 'upload-list',
    errors: ['DecodeError', 'InvalidValueError'],
    seeds: () => [concat([header, list.bytes])],
    decode: (bytes) => decodeUploadList(`/${list.cid}`, bytes)
  }
]

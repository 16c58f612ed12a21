/**
 * Property test for the pin list parser: in any combination of the supported formats, each CID is either accepted as a
 * pin or reported as a problem.
 */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { readPinList } from '../../../../src/api/pin-lists/pin-list.ts'
import { testCid } from '../../../contract/values.ts'

interface Row {
  readonly cid: string
  /** A second CID to pin, for formats that hold two CIDs per row. */
  readonly second: string
  /** A CID that appears in the list but must not be pinned, such as an indirect pin or a shard. */
  readonly decoy: string
  readonly name: string
}

interface Shape {
  readonly write: (rows: readonly Row[]) => string
  readonly hasSecond?: boolean
}

const lines = (write: (row: Row) => string, header = ''): Shape['write'] => (rows) =>
  header + rows.map((row) => `${write(row)}\n`).join('')
const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`
const { stringify } = JSON
const recode = (cid: string, code: number): string => CID.createV1(code, CID.parse(cid).multihash).toString()

const shapes: Readonly<Record<string, Shape>> = {
  plain: { write: lines(({ cid }) => cid) },
  oneLine: { write: (rows) => `${rows.map(({ cid }) => cid).join(' ')}\n` },
  named: { write: lines(({ cid, name }) => `${cid} ${name}`) },
  csv: { write: lines(({ cid, name }) => `${quoted(name)},${cid},12`, 'name,cid,size\n') },
  unquotedCsv: { write: lines(({ cid, name }) => `${name},${cid}`, 'Export\n\nname,cid\n') },
  semicolons: { write: lines(({ cid, name }) => `"${cid}";${quoted(name)}`, '"CID";"Datei"\n') },
  tsv: { write: lines(({ cid, name }) => `${cid}\t${name}`) },
  twoColumns: { write: lines(({ cid, second }) => `${cid},${second}`, 'image_cid,metadata_cid\n'), hasSecond: true },
  markdown: { write: lines(({ cid, name }) => `- [${name}](https://ipfs.io/ipfs/${cid})`, '# Links\n\n') },
  paths: { write: lines(({ cid }) => `ipfs://${cid}/1.json`) },
  kubo: { write: lines(({ cid, name, decoy }) => `${cid} recursive ${name}\n${decoy} indirect`) },
  cluster: {
    write: lines(({ cid, name, decoy }) =>
      `${cid} | ${name} ${decoy} | PIN | Repl. Factor: -1 | Allocations: [everywhere] | Recursive | Metadata: no`
    )
  },
  yaml: { write: lines(({ cid, name }) => `- cid: ${cid}\n  name: ${stringify(name)}`) },
  array: { write: (rows) => stringify(rows.map(({ cid }) => cid)) },
  byName: { write: (rows) => stringify(Object.fromEntries(rows.map(({ cid, name }) => [name, cid])), undefined, 2) },
  byCid: { write: (rows) => stringify(Object.fromEntries(rows.map(({ cid, name }) => [cid, name]))) },
  nested: {
    write: (rows) =>
      stringify({ data: { files: rows.map(({ cid, second }) => ({ cid, versions: [{ cid: second }] })) } }),
    hasSecond: true
  },
  pinata: {
    write: (rows) =>
      stringify({
        rows: rows.flatMap(({ cid, name, decoy }) => [
          { ipfs_pin_hash: cid, date_unpinned: null, metadata: { name, keyvalues: { from: decoy } } },
          { ipfs_pin_hash: decoy, date_unpinned: '2025-01-01' }
        ])
      })
  },
  storacha: { write: lines(({ cid, decoy }) => stringify({ root: { '/': cid }, shards: [{ '/': decoy }] })) },
  web3: {
    write: lines(({ cid, name, decoy }) =>
      stringify({ name, cid, pins: [{ peerId: recode(decoy, 0x72) }], parts: [recode(decoy, 0x0202)] })
    )
  }
}

const names = [
  'photo',
  'Zürich, old town',
  '#1 fox',
  '# of items',
  '"Heroes" live',
  '"open',
  '7"',
  'a;b|c',
  '[x]',
  '{"a":1}',
  'k: v',
  'unpinned',
  'cid',
  ''
]
const parts = fc.array(
  fc.record({
    shape: fc.constantFrom(...Object.keys(shapes)),
    names: fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 4 }),
    lineEnd: fc.constantFrom('\n', '\r\n', '\r'),
    prefix: fc.constantFrom('', '\n', '\uFEFF'),
    isV0: fc.boolean(),
    /** Number of characters to cut from the end, which simulates an interrupted download. */
    cut: fc.oneof({ weight: 5, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: fc.integer({ min: 1, max: 80 }) })
  }),
  { minLength: 1, maxLength: 4 }
)

it.each([24, 25, 26, 27])(
  'accepts or reports every CID in a random mix of formats, except those it must skip (seed %d)',
  async (seed) => {
    await fc.assert(
      fc.property(parts, fc.constantFrom('add' as const, 'remove' as const), (drawn, purpose) => {
        const wanted: string[] = []
        let [text, next] = ['', 0]
        for (const { shape, names: drawnNames, lineEnd, prefix, isV0, cut } of drawn) {
          const fresh = (): string =>
            (isV0 ? CID.parse(recode(testCid(next++).toString(), 0x70)).toV0() : testCid(next++)).toString()
          const rows = drawnNames.map((name) => ({ name, cid: fresh(), second: fresh(), decoy: fresh() }))
          const { write, hasSecond } = shapes[shape] as Shape
          const whole = write(rows)
          const part = cut === 0 ? whole : `${whole.slice(0, -cut)}\n`
          const isJson = /^[[{]/.test(whole) && !whole.endsWith('\n')
          text += (text === '' || text.endsWith('\n') || text.endsWith('\r') || isJson ? '' : '\n') + prefix
          text += part.replaceAll('\n', lineEnd)
          wanted.push(
            ...rows.flatMap(({ cid, second }) => hasSecond === true ? [cid, second] : [cid]).filter((cid) =>
              part.includes(cid)
            )
          )
        }
        const { pins, unexplained, refused } = readPinList(text, { purpose })
        const accepted = pins.map(({ cid }) => cid)
        const reported = [...unexplained, ...refused].map((row) => row.text).join(' ')
        expect(wanted.filter((cid) => !accepted.includes(cid) && !reported.includes(cid)), text).toEqual([])
        // Only complete lists are checked for CIDs that must not be pinned, because truncation can cut off the marker
        // that excludes such a CID, for example `indirect`.
        if (drawn.every(({ cut }) => cut === 0)) {
          expect(accepted.filter((cid) => !wanted.includes(cid)), text).toEqual([])
        }
      }),
      { seed, numRuns: 500 }
    )
  }
)

it.each(Object.entries(shapes).filter(([, { hasSecond }]) => hasSecond !== true))(
  'accepts every CID in the format %s',
  (_, { write }) => {
    const rows = ['photo', '#1 fox', '"Heroes" live'].map((name, row) => {
      const [cid = '', second = '', decoy = ''] = [0, 1, 2].map((column) => testCid(row * 3 + column).toString())
      return { name, cid, second, decoy }
    })
    const { pins, unexplained, refused } = readPinList(write(rows))
    expect([pins.map(({ cid }) => cid), unexplained, refused]).toEqual([rows.map(({ cid }) => cid), [], []])
  }
)

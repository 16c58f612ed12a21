/**
 * Tests the pin list parser on the exports of other programs and services. Every CID that should be pinned must be
 * either accepted or reported as a problem.
 */
import { base36 } from 'multiformats/bases/base36'
import { base64url } from 'multiformats/bases/base64'
import { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import type { PinListOptions } from '../../../../src/api/pin-lists/pin-list.ts'
import { readPinList } from '../../../../src/api/pin-lists/pin-list.ts'
import { testCid } from '../../../contract/values.ts'

const [a, b, c, d] = [1, 2, 3, 4].map((number) => testCid(number).toString()) as [string, string, string, string]
const withCodec = (code: number): CID => CID.createV1(code, testCid(9).multihash)
const [car, piece, key] = [withCodec(0x0202).toString(), withCodec(0xf101).toString(), withCodec(0x72).toString(base36)]
const peer = 'QmRN6wdp1S2A5EtjW9A3M1vKSBuQQGcgvuhoMUoEz4iiT5'
const json = (...values: readonly unknown[]): string => values.map((value) => JSON.stringify(value)).join('\n')
const pinLs = (cid: string, name: string, type = 'PIN'): string =>
  `${cid} | ${name} | ${type} | Repl. Factor: 1--2 | Allocations: [${peer}] | Recursive | Metadata: no | Exp: ∞ | Added: 2026-01-02 03:04:05\n`

/** Returns the pins as `cid` or `cid name`, and the problems as `line: text`. */
function read (text: string, options?: PinListOptions): { pins: string[], problems: string[] } {
  const { pins, refused, unexplained } = readPinList(text, options)
  return {
    pins: pins.map(({ cid, name }) => `${cid} ${name}`.trim()),
    problems: [
      ...refused.map(({ number, reason }) => `${number}: ${reason}`),
      ...unexplained.map(({ number, text: cid }) => `${number}: ${cid}`)
    ]
  }
}

describe('formats that are read without problems', () => {
  it.each<[string, string, readonly string[]]>([
    ['Storacha with shards', json({ root: { '/': a }, shards: [{ '/': car }, { '/': c }] }, { root: { '/': b } }), [
      a,
      b
    ]],
    ['Storacha as text', `${a}\n  ${car}\n${b}\n`, [a, b]],
    [
      'NFT.Storage',
      json({
        ok: true,
        value: [{
          cid: a,
          pin: { cid: a, name: 'x' },
          files: [{ name: 'y' }],
          deals: [{ pieceCid: piece, batchRootCid: c }]
        }]
      }),
      [`${a} x`]
    ],
    ['a pin that one peer has unpinned', json({ cid: a, pins: [{ status: 'Unpinned', peerId: peer }] }), [a]],
    ['Lighthouse', json({ fileList: [{ txHash: `0x${'ab'.repeat(32)}`, fileName: 'x', cid: a }], totalFiles: 1 }), [
      `${a} x`
    ]],
    ['a Filebase object', json({ ContentLength: 5, Metadata: { cid: a } }), [a]],
    [
      'a Pinning Service',
      json({
        results: [{ requestid: a, pin: { cid: a, name: c, meta: { from: d } }, delegates: [`/dnsaddr/x/p2p/${peer}`] }]
      }),
      [`${a} ${c}`]
    ],
    ['kubo JSON', json({ Keys: { [a]: { Type: 'recursive', Name: 'x' }, [c]: { Type: 'indirect' } } }), [`${a} x`]],
    ['streamed kubo JSON', json({ Cid: a, Type: 'recursive' }, { Cid: c, Type: 'indirect' }), [a]],
    ['kubo add', `added ${a} x y\nadded ${b} ${c}\n`, [`${a} x y`, `${b} ${c}`]],
    ['kubo remote pins', `${a}\tpinned\tx\n${b}\tqueued\t\n`, [`${a} x`, b]],
    [
      'cluster status',
      `${a} | x:\n    > ${peer} : PINNED | 2026-01-01T00:00:00Z | Attempts: 0 | Priority: false\n${b}:\n`,
      [`${a} x`, b]
    ],
    ['cluster status as JSON', json({ cid: a, peer_map: { [peer]: { ipfs: peer, status: 'unpinned' } } }), [a]],
    [
      'a sharded pin',
      pinLs(a, 'x', 'META-PIN-DIRECT') + pinLs(c, '', 'SHARD-PIN') + pinLs(d, '', 'CLUSTERDAG-PIN-DIRECT'),
      [`${a} x`]
    ],
    ['JSON records keyed by name', json({ x: { cid: a }, y: { cid: b } }), [a, b]],
    ['JSON arrays keyed by name', json({ x: [a], y: { z: [b] } }), [a, b]],
    ['rows as arrays', json({ values: [['name', 'cid'], ['x', a], ['y', b]] }), [a, b]],
    ['JSON between a shell prompt and a plain CID', `$ ls --json\n${json({ cid: a })}\n${b}\n`, [a, b]],
    ['escaped slashes', `["ipfs:\\/\\/${a}"]`, [a]],
    ['a Python list', `['${a}', '${b}']`, [a, b]],
    ['concatenated tables', `name,cid\nx,${a}\n\uFEFFcid,name\r${b},y\r`, [`${a} x`, `${b} y`]],
    ['a Markdown table', `| name | cid |\n|---|---|\n| x | \`${a}\` |\n| y | ${b} |\n`, [`${a} x`, `${b} y`]],
    ['an unquoted #', `name,cid\n#1,${a}\n# of items,${b}\n`, [`${a} #1`, `${b} # of items`]],
    ['an unclosed quotation mark', `${a},"x\n${b},y\n`, [`${a} "x`, `${b} y`]],
    ['names in brackets', `[draft] x,${a}\n["y"] z,${b}\n`, [`${a} [draft] x`, `${b} ["y"] z`]],
    ['a CID as a name', `name,cid\n${c},${a}\n${d}.png,${b}\n`, [`${a} ${c}`, `${b} ${d}.png`]],
    ['a status column', `cid,status\n${a},pinned\n${c},Unpinned\n`, [a]],
    ['a checksum that begins like a CID', `hash,cid\nbaf${'0'.repeat(61)},${a}\n`, [a]],
    ['terminal colors', `\u001b[32m${a}\u001b[0m\n`, [a]],
    ['a commented CID', `${a}\n# ${c}\n`, [a]],
    ['HTML', `<ul>\n<li><a href="https://${a}.ipfs.dweb.link/">x</a></li>\n</ul>`, [a]],
    ['CIDs within prose', `See ipfs://${a} and [y](/ipfs/${b}).\n\nThat is all.`, [`${b} y`, a]],
    ['nested YAML', `pins:\n- name: x\n  cid: "${a}"\n  meta:\n    from: ${c}\n- cid: ${b} # note\n`, [`${a} x`, b]],
    ['key-value lines', `Name: x\nCID: ${a}\n\nName: y\nCID: ${b}\n`, [`${a} x`, `${b} y`]],
    [
      'CIDs in other multibase encodings',
      `${testCid(1).toString(base64url)}\n${testCid(2).toString(base36)}\nbafkqaaa`,
      [a, b, 'bafkqaaa']
    ]
  ])('reads %s', (_, text, pins) => {
    expect(read(text)).toEqual({ pins, problems: [] })
  })
})

describe('problem reports', () => {
  it.each<[string, string, readonly string[], readonly string[]]>([
    ['CIDs in a second column', `parent,cid\n${c},${a}\n${d},\n`, [a], ['3: no CID found', `2: ${c}`, `3: ${d}`]],
    ['a CID in a nested list', JSON.stringify({ cid: a, files: [{ cid: c }] }, undefined, 1), [a], [`5: ${c}`]],
    ['a CID in an unrelated JSON field', json({ cid: a, parent: c }, { parent: d }), [a], [`1: ${c}`, `2: ${d}`]],
    [
      'a CID that a duplicate JSON key hides',
      `{"x":"${c}",\n"x":"${a}","y":"${b}"}`,
      [`${a} x`, `${b} y`],
      [`1: ${c}`]
    ],
    ['a CID used as a page cursor', json({ cursor: c, results: [{ root: a }] }), [a], [`1: ${c}`]],
    ['rows between stray quotation marks', `cid,name\n${a},"x\n${b},7"\n`, [a], [`3: ${b}`]],
    ['a first row without a CID', `name,cid\nx,pending\ny,${a}\n`, [`${a} y`], ['2: no CID found']],
    ['a CID used as a file name', `${a}\n${c}.car\n`, [a], [`2: ${c}`]],
    ['an IPNS name', `${a}\n/ipns/${key}\n`, [a], ['2: an IPNS name is not a CID']],
    [
      'truncated JSON',
      `[\n{"cid":"${a}"},\n{"cid":`,
      [],
      ['1: not valid JSON: unexpected end of input at line 3 column 8', `2: ${a}`]
    ],
    [
      'a truncated JSON line',
      `{"cid":"${c}","na\n${json({ cid: a })}`,
      [a],
      [expect.stringContaining('1: not valid JSON') as string, `1: ${c}`]
    ],
    [
      'an error response between result pages',
      json({ rows: [{ cid: a }] }, { error: 'limit' }),
      [a],
      ['2: expected a list, but got an error response: {"error":"limit"}']
    ],
    ['two CIDs without a separator', `${a}\n${c}${d}\n`, [a], [expect.stringContaining('2: invalid cid') as string]]
  ])('reports %s', (_, text, pins, problems) => {
    expect(read(text)).toEqual({ pins, problems })
  })
})

it('reads CIDs from the fields that the user selects by column title, column number or JSON key', () => {
  const table = `name,Image,meta\nx,${a},${b}\n`
  expect(read(table, { fields: ['3'] })).toEqual({ pins: [`${b} x`], problems: [] })
  expect(read(table, { fields: ['image', 'meta'] }).pins).toEqual([`${a} x`, `${b} x`])
  const nested = json({ rows: [{ cid: a, parent: { cid: b } }] })
  expect(read(nested, { fields: ['cid'] })).toEqual({ pins: [a], problems: [] })
  expect(read(nested, { fields: ['parent.cid'] })).toEqual({ pins: [b], problems: [] })
  expect(readPinList(table, { fields: ['name', '2'] }).unknownFields).toEqual(['name'])
})

describe('lists of pins to remove', () => {
  const purpose = 'remove'

  it.each([c, `old\\n${c}`, `x | ${c} | PIN`, `"x,${c}`, `[x](/ipfs/${c})`, pinLs(c, 'x').trim()])(
    'reads only the first CID of each `pin ls` line when the pin name is %s',
    (name) => {
      expect(read(pinLs(a, name) + pinLs(b, ''), { purpose })).toEqual({ pins: [`${a} ${name}`, b], problems: [] })
    }
  )

  it('accepts a shard CID or peer ID from `pin ls` output, so that it can be unpinned if pinned by mistake', () => {
    expect(read(pinLs(car, '') + pinLs(key, ''), { purpose }).pins).toEqual([car, withCodec(0x72).toString()])
  })

  it.each([
    ["a pin name with a line break in Go's `pin ls` output", pinLs(a, `old\n${c}`)],
    ['a second column', `${a},${c}\n${b},${d}\n`],
    ['a second list', json({ remove: [{ cid: a }], keep: [{ cid: c }] })],
    ['a JSON object that maps names to CIDs', json({ x: a, y: c })],
    ['a path', `${a}\nipfs://${c}/1.json\n`],
    ['a row that may be a comment', `name,cid\nx,${a}\n#y,${c}\n`],
    ['a second CID inside a name', `${a} copy of ${c}\n`]
  ])('reports an ambiguous CID instead of unpinning it: %s', (_, text) => {
    const { pins, unexplained } = readPinList(text, { purpose })
    expect(pins.map(({ cid }) => cid)).not.toContain(c)
    expect(unexplained.map(({ text: cid }) => cid)).toContain(c)
  })
})

it('keeps the direct mode of a pin, unless its CID is also listed as recursive', () => {
  const { pins } = readPinList(`${a} direct\n${b} direct\n${b} recursive\n${pinLs(c, '', 'PIN-DIRECT')}`)
  expect(pins.map(({ options }) => options?.mode)).toEqual(['direct', undefined, 'direct'])
})

describe('large input', () => {
  it('reads 200,000 CIDs on one line', () => {
    expect(readPinList(`${a},`.repeat(200_000)).repeated).toBe(199_999)
  })

  it('reads records that each have their own metadata key', () => {
    const rows = Array.from({ length: 30_000 }, (_, row) => ({ cid: a, metadata: { [`key${row}`]: 'x' } }))
    expect(readPinList(json(rows)).repeated).toBe(29_999)
  })
})

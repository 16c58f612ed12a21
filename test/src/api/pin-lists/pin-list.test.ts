/** Tests pin lists in the formats that users and programs produce. */
import { describe, expect, it } from 'vitest'
import { readPinList } from '../../../../src/api/pin-lists/pin-list.ts'
import { testCid } from '../../../contract/values.ts'

const [one, two, three] = [1, 2, 3].map((number) => testCid(number).toString()) as [string, string, string]
const old = 'QmRN6wdp1S2A5EtjW9A3M1vKSBuQQGcgvuhoMUoEz4iiT5'
/** Parses a pin list and returns its pins as [CID, name] pairs. */
const found = (text: string): ReadonlyArray<readonly [string, string]> =>
  readPinList(text).pins.map(({ cid, name }) => [cid, name] as const)
const named = [[one, 'photos'], [two, 'letters'], [old, 'talks']]
const plain = [[one, ''], [two, ''], [old, '']]

describe('lists of bare CIDs', () => {
  it.each([
    ['on separate lines', `${one}\n${two}\n${old}\n`],
    ['with Windows line breaks', `\uFEFF${one}\r\n\r\n${two}\r\n${old}`],
    ['with a heading', `To keep:\n\n${one}\n${two}\n${old}`],
    ['with comments', `# from the old server\n${one}\n${two}\n# and this\n${old}`],
    ['on one line', `${one} ${two} ${old}`],
    ['separated by commas', `${one},${two},${old}`],
    ['as links', `https://ipfs.io/ipfs/${one}\nipfs://${two}\n/ipfs/${old}/\n`],
    ['as bullet points', `- ${one}\n- ${two}\n- ${old}\n`],
    ['from ipfs pin ls', `${one} recursive\n${two} recursive\n${old} direct\n`],
    ['as JSON', JSON.stringify([one, two, old])],
    [
      'from ipfs pin ls --enc=json',
      JSON.stringify({
        Keys: { [one]: { Type: 'recursive' }, [two]: { Type: 'recursive' }, [old]: { Type: 'direct' } }
      })
    ]
  ])('reads CIDs %s', (_, text) => {
    expect(found(text)).toEqual(plain)
    expect(readPinList(text).refused).toEqual([])
  })
})

describe('lists of CIDs with names', () => {
  const rows = [['photos', one], ['letters', two], ['talks', old]] as const
  const services = rows.map(([name, cid], index) => ({
    requestid: `r${index}`,
    status: 'pinned',
    created: '2026-01-02T03:04:05Z',
    pin: { cid, name, meta: { a: 'b' } },
    delegates: []
  }))
  it.each([
    ['commas', `name,cid\n${rows.map((row) => row.join(',')).join('\n')}`],
    [
      'semicolons and quotes, as exported by spreadsheets',
      `"Datei";"CID";"Größe"\r\n${rows.map(([name, cid]) => `"${name}";"${cid}";"12,5"`).join('\r\n')}`
    ],
    ['tabs', `cid\tsize\tname\n${rows.map(([name, cid], index) => `${cid}\t${index}\t${name}`).join('\n')}`],
    [
      'a title above the header',
      `Export of 2 January\n\nid,ipfs_pin_hash,size,name\n${
        rows.map(([name, cid], index) => `${index},${cid},5,${name}`).join('\n')
      }`
    ],
    ['no header', rows.map(([name, cid]) => `${cid},${name}`).join('\n')],
    [
      'an unrelated CID column before the `cid` column',
      `parent,cid,filename\n${rows.map(([name, cid]) => `${three},${cid},${name}`).join('\n')}`
    ],
    [
      'ctl pin ls',
      rows.map(([name, cid]) =>
        `${cid} | ${name} | PIN | Repl. Factor: -1 | Allocations: [everywhere] | Recursive | Metadata: no | Exp: ∞ | Added: 2026-01-02 03:04:05`
      ).join('\n')
    ],
    [
      'ctl --enc json pin ls',
      rows.map(([name, cid]) => JSON.stringify({ cid, name, type: 'pin', metadata: null }, undefined, 4)).join('\n')
    ],
    ['state export', rows.map(([name, cid]) => JSON.stringify({ name, cid, allocations: [] })).join('\n')],
    ['a Pinning Service', JSON.stringify({ count: 3, results: services })],
    [
      'records with an `ipfs_pin_hash` field',
      JSON.stringify({
        count: 3,
        rows: rows.map(([name, cid]) => ({
          id: 'x',
          ipfs_pin_hash: cid,
          size: 5,
          user_id: 'u',
          metadata: { name, keyvalues: null }
        }))
      })
    ]
  ])('reads CIDs and names: %s', (_, text) => {
    expect(found(text)).toEqual(named)
    expect(readPinList(text).refused).toEqual([])
  })

  it('reports the columns that it used', () => {
    expect(readPinList(`name,cid\nphotos,${one}\nletters,${two}`).columns).toEqual({
      cid: 'column 2 (cid)',
      name: 'column 1 (name)'
    })
  })

  it('keeps delimiters and line breaks inside quotes', () => {
    const list = readPinList(`cid,name\n${one},"photos, and\nmore"\n${two},"a ""quoted"" one"\nbroken,x\n`)
    expect(list.pins.map(({ name }) => name)).toEqual(['photos, and\nmore', 'a "quoted" one'])
    expect(list.refused.map(({ number }) => number)).toEqual([5])
  })
})

describe('invalid entries', () => {
  it('reports each invalid entry with its line number and reason, and keeps the valid entries', () => {
    const list = readPinList(`cid,name\n${one},a\n${two.slice(0, -3)},b\n,c\n\n${old.toLowerCase()},d\n${three},e\n`)
    expect(list.pins.map(({ number, name }) => [number, name])).toEqual([[2, 'a'], [7, 'e']])
    expect(list.refused.map(({ number, reason }) => [number, reason])).toEqual([
      [3, expect.stringContaining('invalid cid')],
      [4, 'no CID found'],
      [6, expect.stringContaining('its case was changed')]
    ])
  })

  it('does not mistake a damaged CID on the first line for a title', () => {
    expect(readPinList(`${one.slice(0, -3)}\n${two}\n`).refused.map(({ number }) => number)).toEqual([1])
  })

  it('returns an empty list for input without CIDs', () => {
    for (const text of ['', '\n\n', 'hello\nworld\n', '{}', '[]', '[1,2]']) {
      expect(readPinList(text).pins, text).toEqual([])
    }
  })
})

it('deduplicates repeated CIDs', () => {
  const list = readPinList(`${one}\n${two}\n${one.toUpperCase()}\n/ipfs/${one}\n`)
  expect([list.pins.length, list.repeated]).toEqual([2, 2])
})

it('reads all rows of a long list', () => {
  const lines = Array.from({ length: 20_000 }, (_, number) => `file ${number}.jpg;${testCid(number).toString()}`).join(
    '\n'
  )
  expect(readPinList(lines).pins).toHaveLength(20_000)
})

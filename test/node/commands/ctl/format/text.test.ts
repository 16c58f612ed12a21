/**
 * Tests that `ipfs-cluster-ctl` escapes names in its text output, and that `add --wait` prints the CID even if it times
 * out.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { run } from '../../../../processes.ts'
import { MemoryCluster } from '../../../../src/api/memory-cluster.ts'
import { runningCluster } from '../../../../src/cluster/test-cluster.ts'
import { ctlFor } from '../peer.ts'

const [one, other] = [
  'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o',
  'QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG'
]
const name = `old\n${other}\r\u001b[2J\u009b\u202e\u2028`
const escaped = `old\\n${other}\\r\\x1b[2J\\u009b\\u202e\\u2028`

test('ordinary names are printed as they are', () => {
  const text = 'Müller \\n 日本語 עברית 👩‍👧 ∞'
  expect(printable(text)).toBe(text)
})

test('prints a pin name on one escaped line in text output, and unchanged in JSON output', async () => {
  const { ctl, folder } = await ctlFor(new MemoryCluster())
  await ctl('pin', 'add', '--no-status', other)
  await ctl('pin', 'add', '--no-status', '--name', name, one)
  for (const command of [['pin', 'ls'], ['pin', 'ls', one], ['status'], ['status', one], ['recover', one]]) {
    expect((await ctl(...command)).out, command.join(' ')).toContain(`${one} | ${escaped}`)
  }
  expect(JSON.parse((await ctl('--enc', 'json', 'pin', 'ls', one)).out)).toMatchObject({ name })
  expect((await ctl('--enc', 'json', 'pin', 'ls', one)).out).toContain('\u202e')

  const list = join(folder, 'list')
  await writeFile(list, (await ctl('pin', 'ls', one)).out)
  await ctl('pin', 'rm', '--from', list, '--yes')
  expect((await ctl('pin', 'ls', other)).code).toBe(0)
})

test('peer names, file names and errors are escaped', async () => {
  const { ctl, folder } = await ctlFor((await runningCluster(1, { peername: name })).at(0).peer)
  await writeFile(join(folder, name), 'x')
  const cid = (await ctl('add', '-Q', join(folder, name))).out.trim()
  for (
    const command of [
      ['add', join(folder, name)],
      ['add', join(folder, name, 'missing')],
      ['cat', `${cid}/${name}x`],
      ['id'],
      ['peers', 'ls'],
      ['status'],
      ['ipfs', 'gc'],
      ['health', 'graph']
    ]
  ) {
    const { out, error } = await ctl(...command)
    expect(out + error, command.join(' ')).toContain(escaped)
  }
})

test('the programs escape control characters on stderr', async () => {
  const { stderr } = await run('ipfs-cluster-ctl', ['\u001b[2J\u202e'])
  expect(String(stderr)).toBe("No help topic for '\\x1b[2J\\u202e'\n")
})

test.each([['-Q'], ['-q', '--no-stream']])(
  'add %s --wait prints the CID although the wait times out',
  async (...flags) => {
    const cluster = new MemoryCluster()
    cluster.statusOfPins = 'pinning'
    const { ctl, folder } = await ctlFor(cluster)
    await writeFile(join(folder, 'a'), 'a')
    const { code, out } = await ctl('add', ...flags, '--wait', '--wait-timeout', '20ms', join(folder, 'a'))
    expect([code, out]).toEqual([62, `${[...cluster.pinset.keys()].join()}\n`])
  }
)

/** Tests `add` with content that is already stored, with filters, and with modes and times. */
import { execFile } from 'node:child_process'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, test, vi } from 'vitest'
import { runCtl } from '../../../../../node/commands/ctl/program.ts'
import { LocalWalk } from '../../../../../node/folders/disk/local-walk.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { scopedCluster } from '../../../../../src/api/auth/scoped-cluster.ts'
import type { Grant } from '../../../../../src/api/auth/tokens.ts'
import { openApiOf } from '../../../../../src/api/openapi-document.ts'
import { shareKey } from '../../../../../src/model/pin/sharing.ts'
import { collect } from '../../../../contract/values.ts'
import { initKubo, kuboEnv } from '../../../../kubo/repository.ts'
import { has, needs } from '../../../../prerequisites.ts'
import { runningCluster } from '../../../../src/cluster/test-cluster.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { runInProcess } from '../../run-in-process.ts'

/** Runs `script` in the new folder `site`. A peer that `isOld` ignores the parameters that Go lacks. */
async function setUp (script: string, { isOld = false, grant }: { isOld?: boolean, grant?: Grant } = {}) {
  const folder = await temporaryFolder()
  const env = { ...process.env, ...kuboEnv(join(folder, 'kubo')) }
  const sh = async (text: string) => (await promisify(execFile)('sh', ['-ec', text], { cwd: folder, env })).stdout
  await sh(`mkdir site; cd site; ${script}`)
  const { peer } = (await runningCluster(1)).at(0)
  const add = peer.add.bind(peer)
  if (isOld) {
    vi.spyOn(peer, 'add').mockImplementation((entries, options) =>
      add(entries, { ...options, keepOptions: false, onExisting: undefined })
    )
  }
  const { host } = await serveApi(
    createApi(grant ? scopedCluster(peer, grant) : peer, isOld ? {} : { describe: openApiOf })
  )
  const run = async (name: string, ...args: readonly string[]) =>
    await runInProcess(async (given, streams) => await runCtl(given, streams, { name }), ['--host', host, ...args])
  const site = join(folder, 'site')
  return {
    folder,
    site,
    peer,
    run,
    sh,
    add: async (...flags: readonly string[]) => await run('pinswarm', 'add', '-r', ...flags, site),
    pin: async () => (await collect(peer.pins()))[0]
  }
}

describe('content that is already stored', () => {
  const factors = { replicationFactorMin: 1, replicationFactorMax: 2 }
  async function shared (options?: Parameters<typeof setUp>[1], name = 'www') {
    const setup = await setUp('echo hi > index.html', options)
    const cid = (await setup.add('-Q', '--no-pin')).stdout.trim()
    const metadata = { [shareKey]: cid, owner: 'bob' }
    await setup.peer.pinPath(`/ipfs/${cid}`, { name, metadata, mode: 'direct', ...factors })
    return { ...setup, cid, metadata }
  }

  test.for([false, true])('keeps the options that are not given (older peer: %s)', async (isOld) => {
    const { add, pin, cid, metadata } = await shared({ isOld })
    expect(await add('-Q')).toEqual({
      code: 0,
      stdout: `${cid}\n`,
      stderr: 'already stored as www\n'
    })
    expect(await pin()).toMatchObject({ name: 'www', metadata, mode: 'recursive', ...factors })
    const { stderr } = await add('--no-stream', '--name', 'new', '--metadata', 'a=b')
    expect(stderr).toBe('already stored as www, now named new\n')
    expect(await pin()).toMatchObject({ name: 'new', metadata: { ...metadata, a: 'b' }, ...factors })
  })

  test.for(['current', '0.4.0', 'older'])('never expires earlier because of an add (release: %s)', async (release) => {
    const { add, pin, peer, run, site } = await setUp('echo hi > index.html', { isOld: release === 'older' })
    if (release === '0.4.0') {
      const current = peer.add.bind(peer)
      vi.spyOn(peer, 'version').mockReturnValue('1.1.6+pinswarm.0.4.0')
      vi.spyOn(peer, 'add').mockImplementation((entries, options) =>
        current(entries, { ...options, restrict: (merged) => ({ ...merged, expireAt: options.pin.expireAt }) })
      )
    }
    const outcomes: Array<readonly [days: number, note: string | undefined]> = []
    for (const days of [20, 10, 30, undefined, 40]) {
      const { code, stderr } = await add(
        '--name',
        `for ${days}`,
        ...days === undefined ? [] : ['--expire-in', `${days}d`]
      )
      expect(code).toBe(0)
      const left = ((await pin())?.expireAt ?? Infinity) - Date.now()
      outcomes.push([
        Math.round(left / 86_400_000),
        /(not applied|kept permanently).*pinswarm pin set --expire-in/.exec(stderr)?.[1]
      ])
    }
    expect(outcomes).toEqual([
      [20, undefined],
      [20, 'not applied'],
      [30, undefined],
      [Infinity, 'kept permanently'],
      [Infinity, 'not applied']
    ])
    await run('ipfs-cluster-ctl', 'add', '-r', '--expire-in', '1d', site)
    expect((await pin())?.expireAt).toBeDefined()
  })

  test('is replaced by ctl, which warns only when that ends a share', async () => {
    const { run, site, pin } = await shared()
    expect((await run('ipfs-cluster-ctl', 'add', '-r', site)).stderr).toContain('warning: www is no longer shared')
    expect([(await pin())?.name, (await pin())?.metadata]).toEqual(['', {}])
    expect((await run('ipfs-cluster-ctl', 'add', '-r', site)).stderr).toBe('')
  })

  test('keeps its owner and share with a token, and its name is hidden without the scope read', async () => {
    const { add, pin, metadata } = await shared({ grant: { owner: 'ana', scopes: ['pin'] } })
    expect(await add()).toMatchObject({ code: 0, stderr: '' })
    expect(await pin()).toMatchObject({ name: 'www', metadata, mode: 'recursive' })
  })

  test.for([['www', 'direct'], ['site 2', 'recursive']] as const)(
    'with the name prefix "site", a pin named %s is %s afterwards',
    async ([name, mode]) => {
      const { add, pin } = await shared({ grant: { owner: 'ana', scopes: ['pin'], namePrefix: 'site' } }, name)
      expect((await add()).code === 0).toBe(mode === 'recursive')
      expect(await pin()).toMatchObject({ name, mode })
    }
  )
})

describe('filters', () => {
  const names = ({ stdout }: { readonly stdout: string }) => stdout.match(/(?<= site\/).*/g)?.sort()

  test('count hidden entries, and read no ignore file that is not named', async () => {
    const { add } = await setUp('mkdir .git; touch a .env .git/x; echo a > .gitignore')
    const result = await add()
    expect(names(result)).toEqual(['a'])
    expect(result.stderr).toBe('skipped 2 hidden files and 1 hidden folder. Use -H to include hidden files\n')
    expect((await add('-H')).stderr).toBe('')
  })

  test("follow gitignore's syntax", async () => {
    const { add, folder } = await setUp(
      String.raw`mkdir build sub; touch ... a.log B.LOG keep.log top build/x sub/top sub/build sub/c.log
      printf '# comment\r\n*.log\r\nbuild/\n' > ../rules`
    )
    const result = await add(
      '-H',
      '--ignore-file',
      join(folder, 'rules'),
      '--exclude',
      '/top',
      '--exclude',
      '!keep.log'
    )
    expect(names(result)).toEqual(['...', 'B.LOG', 'keep.log', 'sub', 'sub/build', 'sub/top'])
    expect((await add('--ignore-file', join(folder, 'missing'))).stderr).toContain('missing: no such file')
  })

  test('skip unreadable entries on request, but never a named path', async () => {
    const { add, site } = await setUp('touch a; mkfifo pipe')
    expect((await add()).stderr).toContain('--skip-unreadable')
    const result = await add('--skip-unreadable')
    expect([result.code, names(result), result.stderr]).toEqual([
      0,
      ['a'],
      `skipped: ${site}/pipe is neither a file nor a directory\n`
    ])
    expect((await add('--skip-unreadable', join(site, 'pipe'))).code).toBe(1)
  })
})

describe('modes and times', () => {
  const both = ['--preserve-mode', '--preserve-mtime']
  const tree = `mkdir sub empty; echo a > run; touch zero; seq 60000 > sub/large; ln -s run link
    chmod 6750 run; chmod 1777 sub; touch -d @1000 run; touch -d @0 zero; touch -d @-5.25 empty`

  test('are restored by get, without setuid and setgid', async () => {
    const { add, run, folder } = await setUp(tree)
    await run('pinswarm', 'get', (await add('-Q', ...both)).stdout.trim(), '-o', join(folder, 'out'))
    expect(statSync(join(folder, 'out/run'))).toMatchObject({ mode: 0o100750, mtimeMs: 1_000_000 })
  })

  test('include only the mode of read-only files on Windows', async () => {
    const { site } = await setUp('mkdir icon; touch a locked; chmod 666 a; chmod 444 icon locked')
    const flags = { exclude: [], ignoreFile: [], preserveMode: true, preserveMtime: false }
    const walk = await LocalWalk.of(flags, { includesHidden: () => true, platform: 'win32' })
    const modes = (await collect(walk.open(site).entries('site'))).map(({ path, mode }) => [path, mode])
    expect(modes).toEqual([
      ['site', undefined],
      ['site/a', undefined],
      ['site/icon', undefined],
      ['site/locked', 0o444]
    ])
    expect(walk.warnings()).toContain('Windows has no file modes')
  })

  test('are refused if they would be dropped', async () => {
    const { add, pin } = await setUp(tree, { isOld: true })
    expect((await add(...both)).stderr).toContain('cannot store modes or times')
    expect((await add(...both, '--raw-leaves')).stderr).toContain('cannot be combined')
    expect(await pin()).toBeUndefined()
  })

  test.runIf(has('kubo'))(`give the CIDs of kubo${needs('kubo')}`, async () => {
    const { add, sh, folder } = await setUp(tree)
    await initKubo(join(folder, 'kubo'), [])
    const compare = async (...flags: readonly string[]): Promise<void> => {
      const expected = await sh(`ipfs --offline add -Qr ${flags.join(' ').replace('--layout=', '--')} site`)
      expect((await add('-Q', ...flags)).stdout, flags.join(' ')).toBe(expected)
    }
    await compare('--preserve-mode', '-w')
    await compare('--preserve-mtime', '--cid-version=1')
    await compare(...both, '--layout=trickle')
    await compare(...both, '--hash=sha2-512', '--chunker=size-1000')
    // These names need a HAMT.
    await sh('cd site/sub; seq -f %0250g 1000 | xargs touch')
    await compare(...both)
  })
})

describe('--profile', () => {
  const profile = '--profile=unixfs-v1-2025'

  test.runIf(has('kubo'))(`gives the CIDs of kubo${needs('kubo')}`, async () => {
    // The directory block of `flat` has exactly 256 KiB, and that of `sharded` one byte more.
    const { add, sh, folder } = await setUp(`mkdir flat sharded empty; seq 500000 > text; ln -s text link
      (cd flat; seq -f %06g 5241 | xargs touch ${'x'.repeat(46)})
      (cd sharded; seq -f %06g 5241 | xargs touch ${'x'.repeat(47)})`)
    await initKubo(join(folder, 'kubo'), [])
    await sh('ipfs config profile apply unixfs-v1-2025')
    const compare = async (...flags: readonly string[]): Promise<string> => {
      const expected = await sh(`ipfs --offline add -Qr ${flags.join(' ')} site`)
      expect((await add('-Q', profile, ...flags)).stdout, flags.join(' ')).toBe(expected)
      return expected.trim()
    }
    const root = await compare()
    expect(await sh(`ipfs --offline block stat /ipfs/${root}/flat`)).toContain('Size: 262144')
    await sh('rm -r site/flat site/sharded')
    await compare('--chunker=size-1000')
    await compare('--cid-version=0')
    await compare('--raw-leaves=false')
    await compare('--preserve-mode', '--raw-leaves=false')
    await sh('truncate -s 180M site/large')
    await compare()
  }, 120_000)

  test('is refused if it is unknown, or would be ignored', async () => {
    const { add, pin } = await setUp('echo a > a', { isOld: true })
    expect((await add(profile)).stderr).toContain('cannot apply this profile')
    expect((await add('--profile=new')).stderr).toContain('must be unixfs-v0-2015 or unixfs-v1-2025')
    expect(await pin()).toBeUndefined()
  })
})

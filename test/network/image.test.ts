/**
 * Builds the Dockerfile with buildah, and runs the services of the compose file from that image, each on a test host.
 * It needs no container engine and no registry: the base image is made with debootstrap.
 */
import { execFile } from 'node:child_process'
import { readFile, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { has, needs, onPath } from '../prerequisites.ts'
import { root } from '../runner/suites.ts'
import type { Host } from './host.ts'
import { Internet } from './internet.ts'
import { eventually } from './schedule.ts'

interface Service {
  readonly image: string
  readonly hostname: string
  readonly environment: Readonly<Record<string, string>>
  /** Each entry is `VOLUME:PATH`. */
  readonly volumes: readonly string[]
}

interface ImageConfig {
  readonly Entrypoint: readonly string[]
  readonly Cmd: readonly string[]
  readonly Healthcheck: { readonly Test: readonly string[] }
}

const password = 'a-password'
const compose = (await readFile(join(root, 'docker/compose.yaml'), 'utf8')).replace(
  /\$\{PINSWARM_PASSWORD.*?\}/,
  password
)
const services = Object.values((parse(compose, { merge: true }) as { services: Record<string, Service> }).services)
const image = services[0]?.image ?? ''

/** buildah's children would outlive it. In a PID namespace, they end with it. */
const inPidNamespace = ['unshare', '--pid', '--mount-proc', '--kill-child']

let internet: Internet
/** The command that runs buildah, with its storage in the temporary folder. */
let buildah: readonly string[]

/** Runs a script outside the test hosts, where it can reach the package repositories. */
async function sh (script: string): Promise<string> {
  const env = { ...process.env, B: buildah.join(' '), BUILDAH_ISOLATION: 'chroot' }
  const options = { cwd: internet.folder, env, maxBuffer: 2 ** 26 }
  return (await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], options)).stdout.trim()
}

/** Makes the image in `FROM`. Like the official one, it has Debian, Node.js, npm and the user `node`. */
async function makeBaseImage (): Promise<void> {
  const [, name = '', major, suite] =
    /^FROM (node:(\d+)-(\w+)-slim)/m.exec(await readFile(join(root, 'Dockerfile'), 'utf8')) ?? []
  expect(process.versions.node.split('.')[0]).toBe(major)
  const npm = join(await realpath(onPath('npm') ?? 'npm'), '../..')
  await sh(`base=$($B from scratch); files=$($B mount $base)
    debootstrap --variant=minbase --include=libatomic1 ${suite} $files > /dev/null
    chroot $files useradd --uid 1000 --create-home node
    cp '${process.execPath}' $files/usr/local/bin/node
    cp -rL '${npm}' $files/usr/local/lib/npm
    ln -s ../lib/npm/bin/npm-cli.js $files/usr/local/bin/npm
    $B config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin $base
    if [ -n "$NODE_EXTRA_CA_CERTS" ]; then
      cp "$NODE_EXTRA_CA_CERTS" $files/etc/extra-ca.crt; $B config --env NODE_EXTRA_CA_CERTS=/etc/extra-ca.crt $base
    fi
    $B commit --quiet --rm --format docker $base ${name}`)
}

/** Creates the container of a service. Returns the command that runs a program in it. */
async function createContainer ({ hostname, environment, volumes }: Service): Promise<readonly string[]> {
  const container = await sh(`$B from --pull-never --name ${hostname} ${image}`)
  for (const [volume = '', path = ''] of volumes.map((each) => each.split(':'))) {
    // Like Docker, give a new volume the content and the owner of its folder in the image.
    await sh(`[ -e volume-${volume} ] || cp -a $($B mount ${container})${path} volume-${volume}`)
    // Remove the image's own VOLUME at this path, which buildah would sometimes mount in place of the named one.
    await sh(`$B config --volume ${path}- ${container}`)
  }
  return [
    ...buildah,
    'run',
    '--isolation=chroot',
    ...volumes.map((each) => `--volume=${internet.folder}/volume-${each}`),
    ...Object.entries({ ...environment, HOSTNAME: hostname }).map(([name, value]) => `--env=${name}=${value}`),
    container,
    '--'
  ]
}

describe.runIf(has('network', 'buildah'))(`the container image${needs('network', 'buildah')}`, () => {
  beforeAll(async () => {
    internet = await Internet.create()
    buildah = [
      'env',
      `TMPDIR=${internet.folder}`,
      'buildah',
      '--storage-driver=vfs',
      `--root=${internet.folder}/images`,
      `--runroot=${internet.folder}/run`
    ]
    await makeBaseImage()
    await sh(`$B bud --pull-never --format docker --tag ${image} '${root}' >&2`)
  }, 1_800_000)

  afterAll(async () => await internet.remove())

  it('forms a cluster from the settings of the compose file', async () => {
    const { Entrypoint, Cmd, Healthcheck } =
      (JSON.parse(await sh(`$B inspect --type image ${image}`)) as { Docker: { config: ImageConfig } }).Docker.config
    const hosts = new Map<string, { readonly host: Host, readonly ip4: string }>()
    for (const { hostname } of services) hosts.set(hostname, await internet.server(hostname))
    await internet.setNames(Object.fromEntries(Array.from(hosts, ([name, { ip4 }]) => [name, ip4])))
    await internet.assertClosed()

    const shells: Array<(script: string) => Promise<string>> = []
    for (const service of services) {
      const [{ host }, inContainer] = [
        hosts.get(service.hostname) ?? expect.unreachable(),
        await createContainer(service)
      ]
      const daemon = host.spawn([...inPidNamespace, ...inContainer, ...Entrypoint, ...Cmd])
      for (const stream of [daemon.stdout, daemon.stderr]) stream.resume()
      await eventually(async () => await host.run([...inContainer, ...Healthcheck.Test.slice(1)]))
      shells.push(async (script) => await host.run([...inContainer, 'sh', '-ec', script]))
    }

    const [one = expect.unreachable(), , three = expect.unreachable()] = shells
    expect(await one('id -u')).toBe('1000\n')
    await eventually(async () => expect((await one('pinswarm peers ls')).match(/^12D3/gm)).toHaveLength(3))
    const cid = (await one('echo kept | pinswarm add -Q --wait --copies 3 -')).trim()
    expect((await three(`pinswarm status ${cid}`)).match(/PINNED/g)).toHaveLength(3)
    expect(await three(`pinswarm cat ${cid}`)).toBe('kept\n')

    const { host, ip4 } = hosts.get('one') ?? expect.unreachable()
    const curl = async (...args: string[]): Promise<string> => await host.run(['curl', '-fsS', ...args])
    await expect(curl(`http://${ip4}:9094/id`)).rejects.toThrow('401')
    expect(await curl('-u', `admin:${password}`, '-L', '-H', 'Accept: text/html', `http://${ip4}:9094/`)).toContain(
      '<html'
    )
  })
})

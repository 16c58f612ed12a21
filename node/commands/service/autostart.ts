/** Implements `pinswarm autostart on`, `off` and `status`. */
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { userInfo } from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import { type Clock, errorText, systemClock } from '../../../src/base/component.ts'
import { printableLines } from '../../../src/base/encoding/printable.ts'
import { version } from '../../../src/base/version.ts'
import { configText } from '../../../src/config/encode.ts'
import { withSettings } from '../../../src/config/settings/settings.ts'
import { queryState, stopSupervisor, type SupervisorState } from '../../autostart/control.ts'
import { versionOfNode } from '../../autostart/find-node.ts'
import { launchdAgent } from '../../autostart/launchd-agent.ts'
import {
  currentRegistration,
  readRegistration,
  type Registration,
  registrations,
  removeRegistration,
  saveRegistration,
  type Service,
  serviceOf
} from '../../autostart/registration.ts'
import { scheduledTask } from '../../autostart/scheduled-task.ts'
import { type ServiceManager, toolRunner } from '../../autostart/service-manager.ts'
import type { StorageState } from '../../autostart/storage-report.ts'
import { systemdUnit } from '../../autostart/systemd-unit.ts'
import { inspectFolder, type Loaded, loadFolder } from '../../folder/folder.ts'
import { needsSetup } from '../../folder/setup.ts'
import { writeAtomic } from '../../system/files.ts'
import { isSupportedNode, requiredNode } from '../../system/node-version.mjs'
import { wrap } from '../cli/wrap.ts'
import { followerWarning } from '../follower-folder.ts'
import { CommandError, doing, type ServiceContext } from './context.ts'
import { localDocument } from './folder-access.ts'
import { commandFor } from './folder-command.ts'
import { notForReaders, portableOffer } from './portable.ts'

type Context = Pick<ServiceContext, 'folder' | 'environment' | 'logger' | 'out' | 'err' | 'columns'>

/** The time in ms for which `on` waits for the server to start, and the interval between its checks. */
const [startTimeout, pollInterval] = [60_000, 250]

/** Returns the service manager of this system. */
function systemManager ({ environment }: Context): ServiceManager {
  const managers: Partial<Record<NodeJS.Platform, typeof systemdUnit>> = {
    linux: systemdUnit,
    darwin: launchdAgent,
    win32: scheduledTask
  }
  const manager = managers[process.platform]
  if (manager !== undefined) return manager({ run: toolRunner(environment), environment, user: userInfo() })
  throw new CommandError(
    '',
    'autostart needs Linux, macOS or Windows. Let the init system run `pinswarm service daemon`'
  )
}

const print = ({ out, columns }: Context, lines: readonly string[]): void =>
  out(`${printableLines(columns === undefined ? lines.join('\n') : wrap(lines.join('\n'), columns))}\n`)

/** Loads the configuration as the background server will. Throws if that server would fail, or would differ. */
async function backgroundConfig (context: Context): Promise<Loaded> {
  const { folder, environment, logger } = context
  if (await needsSetup(folder)) {
    throw new Error(
      `there is no server in ${folder.path} yet. First run \`${commandFor(context)}\` to create a cluster, or \`${
        commandFor(context, 'join')
      }\``
    )
  }
  const warning = await followerWarning(context)
  if (warning !== undefined) throw new Error(`${warning}, under your service manager`)
  if ((await stat(folder.config)).uid !== (process.getuid?.() ?? 0)) {
    throw new Error(`${folder.config} belongs to another user. Run this command as that user`)
  }
  const { config, identity } = await inspectFolder(folder, {})
  const variables: string[] = []
  for (const name of Object.keys(environment).filter((each) => each.startsWith('CLUSTER_'))) {
    const changed = await inspectFolder(folder, { [name]: environment[name] })
    if (!isDeepStrictEqual([changed.config, String(changed.identity?.peerId)], [config, String(identity?.peerId)])) {
      variables.push(name)
    }
  }
  if (variables.length > 0) {
    throw new Error(
      `the background server would run without ${variables.join(', ')}. Put these settings into ${folder.config}, or `
        + 'unset the variables'
    )
  }
  return await loadFolder(folder, {}, logger.forComponent('config'))
}

async function stopServer ({ err }: Context, service: Service): Promise<void> {
  if ((await queryState(service))?.phase === 'running') err('Stopping the background server…\n')
  await stopSupervisor(service)
}

/** Removes the registration first, so that the system cannot start the server again. */
async function removeService (context: Context, manager: ServiceManager, service: Service): Promise<void> {
  await removeRegistration(service)
  await stopServer(context, service)
  await manager.uninstall(service)
}

/** Returns the function that undoes an installation. That function describes the outcome. */
async function undoOf (context: Context, manager: ServiceManager, service: Service): Promise<() => Promise<string>> {
  const [registration, definition] = await Promise.all([readRegistration(service), manager.definition(service)])
  return async () => {
    if (registration === undefined) {
      await removeService(context, manager, service)
      return 'Autostart stays off'
    }
    try {
      await saveRegistration(service, registration)
      await stopSupervisor(service)
      await (definition === undefined ? manager.install(service, registration) : manager.restore(service, definition))
      return 'The earlier registration is restored'
    } catch (error) {
      return `Autostart stays on, but the earlier service could not be started either (${errorText(error)})`
    }
  }
}

const isStarting = (state: SupervisorState | undefined): boolean =>
  state === undefined || state.phase === 'starting' || (state.phase === 'running' && state.storage === 'waiting')

/** Waits until the server has started or failed, or until the timeout. Rejects if no supervisor has ever responded. */
async function waitForStart (service: Service, clock: Clock): Promise<void> {
  let hasResponded = false
  for (let waited = 0; waited < startTimeout; waited += pollInterval) {
    const state = await queryState(service)
    if (!isStarting(state)) return
    hasResponded ||= state !== undefined
    await clock.sleep(pollInterval)
  }
  if (!hasResponded) throw new Error(`the service has not started within a minute. Its log, if any, is ${service.log}`)
}

async function makePortable ({ folder }: Context, { config }: Loaded): Promise<void> {
  if (config.cluster.followerMode) throw new Error(notForReaders)
  if (config.cluster.portable) return
  const document = await localDocument(folder, '', '--portable needs a configuration of its own')
  await writeAtomic(folder.config, configText(withSettings(document, { portable: true })), 0o600)
}

export async function turnOn (
  context: Context & { readonly flags?: { readonly portable: boolean } },
  manager = systemManager(context),
  clock = systemClock
): Promise<number> {
  return await doing('turning autostart on', async () => {
    const loaded = await backgroundConfig(context)
    const [{ config }, isPortable] = [loaded, context.flags?.portable === true]
    await manager.check()
    if (isPortable) await makePortable(context, loaded)
    const service = await serviceOf(context.folder.path, context.environment)
    const registration = currentRegistration(context.folder.path, context.environment)
    const undo = await undoOf(context, manager, service)
    // The registration is never removed here, so autostart stays on if this command is interrupted.
    await saveRegistration(service, registration)
    try {
      await stopServer(context, service)
      await manager.install(service, registration)
      context.err('Starting…\n')
      await waitForStart(service, clock)
    } catch (error) {
      throw new Error(`${errorText(error).replace(/\.$/, '')}. ${await undo()}`, { cause: error })
    }
    const code = await showStatus(context, manager)
    if (config.ipfsConnector.kind === 'ipfshttp') {
      print(context, ['', 'This server uses kubo, which needs its own autostart.'])
    }
    const note = isPortable
      ? 'This machine is portable, so it may be away for a week without alerts.'
      : portableOffer(context, config)
    if (note !== undefined) print(context, ['', note])
    return code
  })
}

export async function turnOff (context: Context, manager = systemManager(context)): Promise<void> {
  await doing('turning autostart off', async () => {
    const service = await serviceOf(context.folder.path, context.environment)
    const wasOn = await readRegistration(service) !== undefined
    await removeService(context, manager, service)
    if (await manager.isEnabled(service)) {
      throw new Error(`the server no longer starts, but the ${manager.describe(service)} remains. Delete it by hand`)
    }
    print(context, [
      wasOn
        ? `Autostart is off for ${context.folder.path}, and its background server is stopped. Its files and settings are kept.`
        : `Autostart was already off for ${context.folder.path}.`,
      ...await otherFolders(context, service)
    ])
  })
}

async function otherFolders ({ environment }: Context, { name }: Service): Promise<string[]> {
  const others = (await registrations(environment)).filter(([service]) => service.name !== name)
  if (others.length === 0) return []
  return [
    '',
    'Autostart is on for these other folders. Select one with --config:',
    ...others.map(([, { folder }]) => `  ${folder}`)
  ]
}

const storageTexts: Readonly<Record<StorageState, string>> = {
  working: 'running in the background',
  waiting: 'started, but waiting for its store or for kubo. If this takes long, see the log',
  failed:
    'started, but its storage has failed. Check that the disk is mounted, and that any kubo runs. The log has the cause'
}

function stateText (state: SupervisorState | undefined): string {
  switch (state?.phase) {
    case undefined:
      return 'not running'
    case 'starting':
      return 'starting. If this takes long, see the log'
    case 'running':
      return storageTexts[state.storage ?? 'working']
    case 'folder-in-use':
      return 'already running, probably in a terminal. Stop it there with Ctrl-C, and the background server takes over'
    case 'folder-missing':
      return 'waiting for the folder, which is missing or has no configuration'
    case 'failing':
      return `restarting after a failure: ${state.reason}`
  }
}

/** Lists the faults of the Node.js that the service starts, which is the first registered one that still exists. */
async function nodeFaultsOf ({ nodes }: Registration, { environment }: Context): Promise<string[]> {
  const node = nodes.find((path) => existsSync(path))
  if (node === undefined) return [`Node.js has moved: ${nodes[0] ?? ''} is missing.`]
  const found = await versionOfNode(node, environment)
  if (found === undefined) return [`The service uses ${node}, which fails to start.`]
  return isSupportedNode(found)
    ? []
    : [`The service uses Node.js ${found} (${node}), but pinswarm needs Node.js ${requiredNode} or later.`]
}

/** Lists the faults that `autostart on` repairs. */
function faultsOf (
  { script }: Registration,
  state: SupervisorState | undefined,
  isEnabled: boolean,
  nodeFaults: readonly string[]
): string[] {
  return [
    ...isEnabled ? [] : ['The system does not report the service as enabled.'],
    ...existsSync(script) ? [] : [`pinswarm has moved: ${script} is missing.`],
    ...nodeFaults,
    ...state === undefined ? ['The server is not running.'] : [],
    ...state?.phase === 'running' && state.version !== version
      ? [`The server runs version ${state.version}, but this command is version ${version}.`]
      : []
  ]
}

/** Prints the state. Returns 0 only if a server runs with working storage, and the system will start it again. */
export async function showStatus (context: Context, manager = systemManager(context)): Promise<number> {
  const { folder, environment } = context
  const service = await serviceOf(folder.path, environment)
  const registration = await readRegistration(service)
  const on = commandFor(context, 'autostart on')
  const others = await otherFolders(context, service)
  if (registration === undefined) {
    print(context, [`Autostart is off for ${folder.path}.`, `To turn it on, run: ${on}`, ...others])
    return 1
  }
  const [state, isEnabled, startsAtBoot, nodeFaults] = await Promise.all([
    queryState(service),
    manager.isEnabled(service),
    manager.startsAtBoot(service),
    nodeFaultsOf(registration, context)
  ])
  const faults = faultsOf(registration, state, isEnabled, nodeFaults)
  const storage = (state?.phase === 'running' ? state.storage : undefined) ?? 'working'
  print(context, [
    `Autostart is on${faults.length === 0 && storage !== 'failed' ? '' : ', but needs attention'}.`,
    '',
    `  Folder   ${registration.folder}`,
    `  Server   ${stateText(state)}`,
    `  Starts   ${startsAtBoot ? 'at boot' : 'only when you log in'}`,
    `  Service  ${manager.describe(service)}`,
    `  Log      ${service.log}`,
    ...startsAtBoot ? [] : ['', manager.bootAdvice],
    ...manager.accessAdvice === undefined ? [] : ['', manager.accessAdvice(registration)],
    ...faults.length === 0 ? [] : ['', ...faults, `To repair this, run: ${on}`],
    ...others
  ])
  const isRunning = state?.phase === 'running' || state?.phase === 'folder-in-use'
  return faults.length === 0 && isRunning && storage === 'working' ? 0 : 1
}

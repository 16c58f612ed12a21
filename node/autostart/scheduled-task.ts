/** Starts the supervisor as a scheduled task, on Windows. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { escapeMarkup } from '../../src/base/encoding/html.ts'
import { bytesIfExists, writeAtomic } from '../system/files.ts'
import { rename } from '../system/rename.ts'
import { fallbackNode, type Registration, type Service } from './registration.ts'
import { type ManagerComponents, outputOf, type ServiceManager } from './service-manager.ts'

/**
 * Returns an action that runs Node.js without a window. The paths need no escapes, because a Windows path cannot
 * contain a quotation mark.
 */
const action = (node: string, script: string, directory: string): string => `<Exec>
      <Command>%SystemRoot%\\System32\\conhost.exe</Command>
      <Arguments>--headless ${escapeMarkup(`"${node}" "${script}" "${directory}"`)}</Arguments>
    </Exec>`

/**
 * Returns the definition of the task.
 *
 * - A user who is not an administrator may create a logon trigger only for their own account.
 * - By default, a task would stop on battery power and after three days, and have a low priority for disk access.
 * - The second action runs after any end of the first. It finds Node.js on the PATH, and its supervisor exits at once
 *   unless the Node.js of the first action is missing.
 */
export const taskDefinition = (
  service: Service,
  { folder, script, nodes }: Registration,
  account: string
): string => `<?xml version="1.0" encoding="UTF-16"?>
<Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
  <RegistrationInfo>
    <Description>pinswarm server in ${escapeMarkup(folder)}</Description>
  </RegistrationInfo>
  <Triggers>
    <LogonTrigger>
      <UserId>${escapeMarkup(account)}</UserId>
    </LogonTrigger>
  </Triggers>
  <Principals>
    <Principal id="Author">
      <UserId>${escapeMarkup(account)}</UserId>
      <LogonType>InteractiveToken</LogonType>
      <RunLevel>LeastPrivilege</RunLevel>
    </Principal>
  </Principals>
  <Settings>
    <MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>
    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
    <ExecutionTimeLimit>PT0S</ExecutionTimeLimit>
    <Priority>5</Priority>
  </Settings>
  <Actions Context="Author">
    ${[...nodes.slice(0, 1), fallbackNode].map((node) => action(node, script, service.directory)).join('\n    ')}
  </Actions>
</Task>
`

const fileOf = ({ directory }: Service): string => join(directory, 'task.xml')

/** In some logins to a local account, such as over SSH, `USERDOMAIN` is the workgroup, which has no accounts. */
function accountOf ({ environment: { USERDOMAIN: domain, COMPUTERNAME: computer }, user }: ManagerComponents): string {
  return [domain?.toUpperCase() === 'WORKGROUP' ? computer : domain, user.username].filter(Boolean).join('\\')
}

export function scheduledTask (components: ManagerComponents): ServiceManager {
  const { run } = components
  const account = accountOf(components)
  const schtasks = async (verb: string, { name }: Service, ...args: string[]): Promise<string> =>
    await run('schtasks', verb, '/TN', name, ...args)
  /** Returns the task's current definition, or an empty string. The other formats of the query are localized. */
  const definitionOf = async (service: Service): Promise<string> => await outputOf(schtasks('/Query', service, '/XML'))
  const isEnabled = async (service: Service): Promise<boolean> => {
    const definition = await definitionOf(service)
    return definition.includes('<Task') && !definition.includes('<Enabled>false<')
  }
  const load = async (service: Service, definition: Uint8Array): Promise<void> => {
    await outputOf(schtasks('/End', service))
    // A task that needs no change is kept, because the user may have made it start at boot.
    if ((await bytesIfExists(fileOf(service)))?.equals(definition) !== true || !await isEnabled(service)) {
      // The saved definition is replaced only by one that the system has accepted.
      const draft = join(service.directory, 'new-task.xml')
      try {
        await writeAtomic(draft, definition, 0o600)
        await schtasks('/Create', service, '/XML', draft, '/F')
        await rename(draft, fileOf(service))
      } finally {
        await rm(draft, { force: true })
      }
    }
    await schtasks('/Run', service)
  }
  return {
    describe: ({ name }) => `scheduled task ${name}`,
    check: async () => {},
    install: async (service, registration) =>
      await load(service, Buffer.from(`\uFEFF${taskDefinition(service, registration, account)}`, 'utf16le')),
    definition: async (service) => await bytesIfExists(fileOf(service)),
    restore: load,
    uninstall: async (service) => {
      // These commands fail if the task does not exist. The caller checks the result.
      await outputOf(schtasks('/End', service))
      await outputOf(schtasks('/Delete', service, '/F'))
      await rm(fileOf(service), { force: true })
    },
    isEnabled,
    startsAtBoot: async (service) => {
      const definition = await definitionOf(service)
      return definition.includes('<BootTrigger') && /<LogonType>(?:Password|S4U)</.test(definition)
    },
    bootAdvice: 'To start it at boot, open the task in Task Scheduler as an administrator. Select "Run whether user is '
      + 'logged on or not", and add the trigger "At startup".'
  }
}

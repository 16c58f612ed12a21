/** Starts the supervisor as a launchd agent, on macOS. */
import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { errorText } from '../../src/base/component.ts'
import { escapeMarkup } from '../../src/base/encoding/html.ts'
import { writeAtomic } from '../system/files.ts'
import { stopTimeout } from './control.ts'
import { homeOf, type Registration, type Service } from './registration.ts'
import { type ManagerComponents, outputOf, searchPathOf, type ServiceManager } from './service-manager.ts'

const string = (text: string): string => `<string>${escapeMarkup(text)}</string>`

export const propertyList = (
  { name, directory }: Service,
  registration: Registration
): string => `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key>${string(name)}
  <key>ProgramArguments</key>
  <array>${['/usr/bin/env', 'node', registration.script, directory].map(string).join('')}</array>
  <key>EnvironmentVariables</key>
  <dict><key>PATH</key>${string(searchPathOf(registration))}</dict>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key>
  <dict><key>SuccessfulExit</key><false/></dict>
  <key>ExitTimeOut</key><integer>${stopTimeout / 1000 + 5}</integer>
  <key>Umask</key><integer>${0o077}</integer>
</dict>
</plist>
`

export function launchdAgent ({ run, environment, user }: ManagerComponents): ServiceManager {
  const domain = `gui/${user.uid}`
  const targetOf = ({ name }: Service): string => `${domain}/${name}`
  const fileOf = ({ name }: Service): string => join(homeOf(environment), 'Library/LaunchAgents', `${name}.plist`)
  /** launchctl fails if the agent is not loaded, which is not an error here. */
  const unload = async (service: Service): Promise<string> =>
    await outputOf(run('launchctl', 'bootout', targetOf(service)))
  return {
    describe: ({ name }) => `launchd agent ${name}`,
    check: async () => {
      await run('launchctl', 'print-disabled', domain).catch((error: unknown) => {
        throw new Error(`this user is not logged in to the desktop (${errorText(error)}). Log in there first`)
      })
    },
    install: async (service, registration) => {
      await unload(service)
      await mkdir(dirname(fileOf(service)), { recursive: true })
      await writeAtomic(fileOf(service), propertyList(service, registration), 0o644)
      try {
        await run('launchctl', 'enable', targetOf(service))
        await run('launchctl', 'bootstrap', domain, fileOf(service))
      } catch (error) {
        throw new Error(`${errorText(error)}. Allow the agent under Login Items in System Settings`, { cause: error })
      }
    },
    uninstall: async (service) => {
      await unload(service)
      await rm(fileOf(service), { force: true })
    },
    isEnabled: async (service) =>
      existsSync(fileOf(service)) && await outputOf(run('launchctl', 'print', targetOf(service))) !== '',
    startsAtBoot: () => Promise.resolve(false),
    bootAdvice: 'To start it at boot, turn on automatic login in System Settings, under Users & Groups.'
  }
}

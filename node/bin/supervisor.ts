#!/usr/bin/env node
/**
 * Entry point of the process that `pinswarm autostart on` registers with the system. Its argument is the directory of
 * the service. Existing registrations rely on this file's path and argument.
 */
import { extname, join } from 'node:path'
import { logEvent, logIn } from '../autostart/bounded-log.ts'
import { nodeVersionError } from '../system/node-version.mjs'
import { prepareProcess, restartAdvice } from './prepare-process.ts'

const [, , directory = ''] = process.argv
const versionError = nodeVersionError()
// Not every system keeps the output of this process.
if (versionError !== undefined && directory !== '') logEvent(logIn(directory), versionError + restartAdvice)
prepareProcess()
// Static imports would be parsed before the version of Node.js is checked.
const { errorText, systemClock } = await import('../../src/base/component.ts')
const { fallbackNode, serviceAt } = await import('../autostart/registration.ts')
const { supervise } = await import('../autostart/supervisor.ts')
const service = serviceAt(directory)
const script = join(import.meta.dirname, `ipfs-cluster-service${extname(import.meta.filename)}`)
const stop = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort())
const isFallback = process.argv0 === fallbackNode
try {
  await supervise({ service, program: [process.execPath, script], clock: systemClock, isFallback }, stop)
} catch (error) {
  logEvent(service.log, `failed: ${errorText(error)}`)
  process.exitCode = 1
}

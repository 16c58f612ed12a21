/**
 * A vitest reporter that writes errors raised outside of tests to a file. It is needed because the JSON reporter
 * indicates only that such errors occurred.
 */
import { writeFileSync } from 'node:fs'
import { relative } from 'node:path'
import type { Reporter, SerializedError, TestModule } from 'vitest/node'

/** The environment variable that holds the output file path. */
export const escapedErrorsFile = 'PINSWARM_ESCAPED_ERRORS'

/** Formats an error's message and its top stack frames. */
const text = ({ message, stack }: SerializedError): string =>
  [message, ...(stack ?? '').split('\n').filter((line) => line.trim().startsWith('at ')).slice(0, 4)].join('\n')

export default class EscapedErrors implements Reporter {
  onTestRunEnd (modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    const file = process.env[escapedErrorsFile]
    if (file === undefined) return
    const names = [
      ...modules.flatMap((module) => module.errors().map((error) => `${module.relativeModuleId}: ${text(error)}`)),
      ...errors.map((error) => {
        const { VITEST_TEST_PATH: path, VITEST_TEST_NAME: test } = error
        const where = [
          typeof path === 'string' ? relative(process.cwd(), path) : 'no file',
          ...typeof test === 'string' ? [`during "${test}"`] : []
        ]
        return `${where.join(', ')}: ${text(error)}`
      })
    ]
    writeFileSync(file, JSON.stringify(names))
  }
}

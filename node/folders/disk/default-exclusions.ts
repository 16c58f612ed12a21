/** The entries that a sync leaves out unless a pattern of the user includes them. docs/sync.md lists them. */
import type { Exclusion } from '../../../src/features/folders/record.ts'
import { matcherOf } from './exclusions.ts'

const systemFiles = ['.DS_Store', '._*', 'Thumbs.db', 'desktop.ini']
const programFiles = ['~$*', '~*.tmp', '.~lock.*#', '*.idlk', '.*.sw[op]', '.#*', '*.crdownload']

/** It counts as an ignore file, so that `--exclude` overrides it. It must come before the user's own ignore files. */
const exclusionOf = (patterns: readonly string[]): Exclusion => ({ given: '', working: '', lines: patterns, patterns })

export const defaultExclusion = exclusionOf([...systemFiles, ...programFiles])
export const isExcludedByDefault = matcherOf([defaultExclusion])

/** Returns true for a file that a system has added to a folder by itself. It does not keep a removed folder alive. */
export const isSystemFile = matcherOf([exclusionOf(systemFiles)])

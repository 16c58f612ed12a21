/** Tests which runs of a job get each flag. */
import { expect, it } from 'vitest'
import { parseFlags } from '../../../../../node/commands/cli/parse.ts'
import { backup } from '../../../../../node/commands/ctl/backup/backup.ts'
import { flagRules, intervalText, splitFlags } from '../../../../../node/commands/ctl/jobs/flags.ts'
import { publish } from '../../../../../node/commands/ctl/publish/publish.ts'
import { sync } from '../../../../../node/commands/ctl/sync/sync.ts'
import { type JobKind, jobKinds } from '../../../../../src/features/jobs/types.ts'

const flags = { publish: publish.flags ?? {}, backup: backup.flags ?? {}, sync: sync.flags ?? {} }
const valuesOf = (kind: JobKind, words: readonly string[]) => parseFlags(words, flags[kind]).values
const split = (kind: JobKind, words: readonly string[]) => splitFlags(kind, flags[kind], valuesOf(kind, words))

it.for(jobKinds)('has a rule for every flag of %s', (kind) => {
  expect(Object.keys(flagRules[kind]).sort()).toEqual(Object.keys(flags[kind]).sort())
})

it('reads --every daily, and says what to write for another word', () => {
  expect(
    ['hourly', 'Daily', 'weekly'].map((word) => intervalText(Number(valuesOf('backup', ['--every', word])['every'])))
  )
    .toEqual(['1h', '1d', '7d'])
  expect(() => valuesOf('backup', ['--every', 'monthly'])).toThrow('as in 90s, 30m, 6h or 7d')
})

it('repeats only the flags of a publish that say what to publish, and where', () => {
  const saved = ['--name=a=b', '--site=x.org', '--share', '--exclude=-x', '--exclude=a b', '--max-size=5MB']
  const once = '--keep=0 --keep-for=1.5h --copies=2-3 --allow-hidden=.a --allow-shrink --full --merge=false --wait '
    + '--wait-timeout=5 --quiet --encrypt-to=age1 --change-recipients --preserve-mode --preserve-mtime=false'
  const words = [...saved, ...once.split(' ')]
  const { first, later } = split('publish', ['--every=1d', ...words])
  expect(later).toEqual(saved)
  expect(valuesOf('publish', first)).toEqual(valuesOf('publish', words))
})

it('repeats the selection of a backup', () => {
  const words = ['-n=a', '--name-prefix=b', '--metadata=k=v', '--metadata=l=', '--owner=c', '--search-timeout=5m']
  const { first, later } = split('backup', ['--every=1d', ...words])
  expect([first, valuesOf('backup', later)]).toEqual([later, valuesOf('backup', words)])
})

it('refuses a flag without a rule', () => {
  const withNew = {
    ...flags.backup,
    prune: { names: [], value: undefined, help: '', initial: false, read: () => true }
  }
  expect(() => splitFlags('backup', withNew, parseFlags(['--prune'], withNew).values)).toThrow('used with --prune')
})

it.for(['1m', '90s', '90m', '36h', '366d'])('prints the interval %s as it was given', (text) => {
  expect(intervalText(Number(valuesOf('backup', ['--every', text])['every']))).toBe(text)
})

it.for(['0', '1', '59s', '367d', 'monthly'])('refuses the interval %s', (text) => {
  expect(() => valuesOf('backup', ['--every', text])).toThrow(/-every/)
})

/** `customers set | suspend | resume | rm`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { customersApi, limitNames } from '../../../../src/api/definitions/customers.ts'
import { linksApi } from '../../../../src/api/definitions/links.ts'
import { hasStatus } from '../../../../src/api/errors.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { formatBytes } from '../../../../src/base/encoding/format-number.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { readSize, sizeProblem } from '../../../../src/base/input/size.ts'
import { prefixOfOwner, versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { type Customer, customerJson } from '../../../../src/features/customers/views.ts'
import { limitsOf } from '../../../../src/features/publishing/account-limits.ts'
import { note } from '../../../client/notes.ts'
import type { Flag } from '../../cli/flags.ts'
import { command, type CtlContext, toggle, UsageError } from '../command.ts'
import { askToConfirm } from '../lists/lists.ts'
import { eraseAll } from '../takedown/erase-pins.ts'

const common = { usage: '<CUSTOMER>', minArguments: 1, needsAdmin: () => true } as const

const callsOf = ({ client, signal }: CtlContext) => clientOf(customersApi, client, { signal })

/** Accepts the prefix from the CSV too. */
const ownerOf = ({ args: [text = ''] }: { readonly args: readonly string[] }): string =>
  /^users\/([^/]+)\/?$/.exec(text)?.[1] ?? text

/** Defines a limit, whose value is null for `default`. */
const limitFlag = (kind: 'size' | 'n', help: string): Flag<number | null | undefined> => ({
  names: [],
  value: kind,
  help,
  initial: undefined,
  read: (text, name) => {
    const value = text === 'default'
      ? null
      : kind === 'size'
      ? readSize(text)
      : /^\d{1,15}$/.test(text)
      ? Number(text)
      : undefined
    if (value !== undefined) return value
    const rule = `must be ${kind === 'size' ? 'a size such as 10GB' : 'a whole number'}, or "default"`
    throw new UsageError(`--${name} ${sizeProblem(text) ?? rule}`)
  }
})

function limitsText ({ owner, bytes, maxBytes, settings = {}, suspended }: Customer): string {
  const { maxEntries, dailyUploads, dailyBytes } = limitsOf(settings, maxBytes ?? 0)
  const origin = (key: keyof typeof settings, otherwise = 'default'): string =>
    settings[key] === undefined ? ` (${otherwise})` : ''
  const size = (value: number): string => value === 0 && maxBytes === undefined ? 'unknown' : formatBytes(value)
  return [
    `Account        ${owner}${suspended === true ? ', suspended' : ''}`,
    `Used           ${formatBytes(bytes)}`,
    `Quota          ${size(maxBytes ?? 0)}${origin('maxBytes', 'from its tokens')}`,
    `Entries        ${formatCount(maxEntries)} in each folder${origin('maxEntries')}`,
    `Daily uploads  ${formatCount(dailyUploads)}${origin('dailyUploads')}`,
    `Daily bytes    ${size(dailyBytes)}${origin('dailyBytes', 'twice the quota')}`
  ].map((line) => `${line}\n`).join('')
}

export const set = command({
  ...common,
  description:
    `Changes the limits of a customer's account, and prints them. They apply at once to all tokens of the customer that the contacted machine has issued. Each other server has its own.

The value "default" sets a limit back. An account without a quota has that of each token. A lower limit removes nothing.

Needs admin rights.`,
  examples: [
    ['customers set ana --max-bytes 50GB', 'raise the quota'],
    ['customers set ana --max-bytes default', 'use the quota of the tokens again'],
    ['customers set ana', 'show the limits']
  ],
  flags: {
    maxBytes: limitFlag('size', 'the quota, such as 10GB'),
    maxEntries: limitFlag('n', 'the maximum number of files and folders in one folder (default: 100000)'),
    dailyUploads: limitFlag('n', 'the maximum number of uploads per day (default: 1000)'),
    dailyBytes: limitFlag('size', 'the maximum to upload per day (default: twice the quota)')
  },
  run: async (context) => {
    const { maxBytes, maxEntries, dailyUploads, dailyBytes } = context.flags
    const given = [maxBytes, maxEntries, dailyUploads, dailyBytes]
    const customer = await callsOf(context).customerSet({
      owner: ownerOf(context),
      body: {
        maxBytes: maxBytes ?? undefined,
        maxEntries: maxEntries ?? undefined,
        dailyUploads: dailyUploads ?? undefined,
        dailyBytes: dailyBytes ?? undefined,
        reset: limitNames.filter((_, at) => given[at] === null)
      }
    })
    await context.out.value(customerJson.encode(customer), () => limitsText(customer))
    if (customer.tokens === 0) {
      note(
        context,
        `warning: this machine has no valid token of ${customer.owner}. The limits apply only to tokens that it issues`
      )
    }
    if (customer.bytes > (customer.maxBytes ?? Infinity)) {
      note(context, 'warning: the account exceeds this quota. It can move and remove files, but cannot add any')
    }
  }
})

function requireConfirmed (unconfirmed: readonly string[] = [], effect: string): void {
  if (unconfirmed.length === 0) return
  throw new Error(
    `${
      shortList(unconfirmed)
    } did not confirm the change, and ${effect}. A server that is offline applies it when it returns. One that runs pinswarm 0.7.0 or earlier needs an upgrade`
  )
}

export const suspend = command({
  ...common,
  description:
    `Suspends a customer's account on all servers. Its uploads are refused, and no gateway serves its shared names and private links. The customer can still read and remove files. Nothing is deleted, and \`customers resume\` makes the same links work again.

Needs admin rights. Exits with 1 if a server that may have a gateway has not confirmed.`,
  examples: [['customers suspend ana', 'suspend an account']],
  flags: {},
  run: async (context) => {
    const owner = ownerOf(context)
    const { unconfirmed } = await callsOf(context).customerSuspend({ owner })
    await context.out.value({ owner, unconfirmed }, () => `Suspended ${owner}.\n`)
    note(context, `To undo, run: ${context.sameMachine} customers resume ${owner}`)
    requireConfirmed(unconfirmed, 'may still serve the account')
  }
})

export const resume = command({
  ...common,
  description: `Lifts the suspension of a customer's account. Its shared names and private links work again.

Needs admin rights. Exits with 1 if a server that may have a gateway has not confirmed.`,
  examples: [['customers resume ana', 'lift a suspension']],
  flags: {},
  run: async (context) => {
    const owner = ownerOf(context)
    const { unconfirmed } = await callsOf(context).customerResume({ owner })
    await context.out.value({ owner, unconfirmed }, () => `${owner} is active.\n`)
    requireConfirmed(unconfirmed, 'may not serve the account yet')
  }
})

/** The maximum number of names to list before a removal. */
const maxShown = 20

/** Prints what the removal of an account takes away. */
async function printLoss (context: CtlContext, { owner, tokens, names, versions, bytes }: Customer): Promise<void> {
  const [{ client, signal }, prefix] = [context, prefixOfOwner(owner)]
  const links = await toArray(clientOf(linksApi, client, { signal }).links()).catch((error: unknown) => {
    if (hasStatus(error, 404)) return []
    throw error
  })
  const shown: string[] = []
  for await (const { name, current } of nameCalls(client).list({ prefix, signal })) {
    if (shown.push(`  ${printable(name)}${current.shared ? ' (public)' : ''}`) === maxShown) break
  }
  note(
    context,
    `${owner} has ${plural(tokens, 'token')} of this machine, ${
      plural(links.filter(({ name }) => name.startsWith(versionPrefix + prefix)).length, 'private link')
    }, and ${plural(names, 'name')} with ${plural(versions, 'version')} (${formatBytes(bytes)})${
      names > 0 ? ':' : '.'
    }`,
    ...shown,
    ...names > shown.length ? [`  and ${formatCount(names - shown.length)} more`] : []
  )
}

export const rm = command({
  ...common,
  description:
    `Ends a customer's account, after showing what will go. Revokes the tokens that the contacted machine has issued, and removes all names and private links of the customer. The recorded usage stays.

The account stays suspended, so that tokens of other servers cannot upload either. Before you give its name to a new token, run \`customers resume\`.

Removed names can be restored with \`pin restore\` while they are in the bin. --erase deletes them now, together with the customer's files that were removed earlier. Backups keep them.

Needs admin rights. Exits with 1 if a server has not confirmed, or if erased content may remain.`,
  examples: [
    ['customers rm ana', 'end an account'],
    ['customers rm --erase --yes ana', 'also erase its files, without asking']
  ],
  flags: {
    erase: toggle('also delete the content on every machine; this cannot be undone'),
    dryRun: toggle('only show what would be removed'),
    yes: toggle('do not ask for confirmation', 'y')
  },
  run: async (context) => {
    const [{ client, flags, out, signal }, calls, owner] = [context, callsOf(context), ownerOf(context)]
    const customer = await calls.customer({ owner })
    await printLoss(context, customer)
    if (flags.dryRun) return note(context, 'This was a dry run, so nothing was removed.')
    if (!flags.yes && !await askToConfirm(`${flags.erase ? 'Remove and erase' : 'Remove'} all of it?`, context)) {
      throw new UsageError('not confirmed, so nothing was removed')
    }
    const [cids, result] = [new Set<string>(), { owner, tokens: 0, names: 0, unconfirmed: [] as readonly string[] }]
    const since = new Date().toISOString()
    for await (const { name, versions = [], tokens = 0, unconfirmed } of calls.customerRemove({ owner })) {
      for (const cid of versions) cids.add(cid)
      result.tokens += tokens
      result.unconfirmed = unconfirmed ?? result.unconfirmed
      if (name !== undefined && ++result.names % 1000 === 0) {
        note(context, `Removed ${formatCount(result.names)} of ${plural(customer.names, 'name')}.`)
      }
    }
    await out.value(
      result,
      () => `Revoked ${plural(result.tokens, 'token')}, and removed ${plural(result.names, 'name')} of ${owner}.\n`
    )
    if (flags.erase) {
      const removed = client.removedPins({ namePrefix: versionPrefix + prefixOfOwner(owner), signal })
      for await (const pin of removed) cids.add(asText(pin['cid'], 'cid'))
      if (cids.size > 0 && !await eraseAll(context, [...cids])) {
        throw new Error('the account is removed, but its files are not erased on every machine yet')
      }
      note(context, 'The files are erased. Content that someone else has stored too stays with them.')
    } else if (result.names > 0) {
      note(
        context,
        `To restore the names, run: ${context.sameMachine} pin restore --since ${since} --name-prefix ${
          prefixOfOwner(owner)
        }`
      )
    }
    note(context, `The account stays suspended until you run: ${context.sameMachine} customers resume ${owner}`)
    requireConfirmed(result.unconfirmed, 'may still serve the account')
  }
})

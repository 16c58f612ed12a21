/** `pinswarm account`. */
import { type Account, accountClient, type AccountFile, stateTexts } from '../../../../src/api/client/account.ts'
import { accountApi } from '../../../../src/api/definitions/account.ts'
import { hasStatus } from '../../../../src/api/errors.ts'
import { formatBytes } from '../../../../src/api/overview/format.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { asObject } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { nameNotFound } from '../../../../src/content/versions/names.ts'
import { command, type CtlContext, DamageError, toggle, UsageError } from '../command.ts'
import { typedNameFinder } from '../lookup/requests.ts'

/** The maximum number of names to list in the text. */
const maxShown = 10

function accountText (account: Account, checked: number, notSafe: readonly AccountFile[]): string {
  const { owner, prefix, names, versions, bytes, maxBytes, maxEntries, today } = account
  const headline = checked === 0
    ? `You have no files. Publish them under a name that begins with ${prefix}`
    : notSafe.length === 0
    ? 'Your files are safe.'
    : `${formatCount(notSafe.length)} of your ${plural(checked, 'name')} cannot be confirmed as safe:`
  const used = (part: number, limit: number): string => `${formatBytes(part)} of ${formatBytes(limit)}`
  return [
    ...account.suspended === true
      ? ['This account is suspended. You can read and remove files, but not add or share any.']
      : [],
    headline,
    ...notSafe.slice(0, maxShown).map(({ name, state }) => `  ${name} ${stateTexts[state]}`),
    ...notSafe.length > maxShown ? [`  and ${formatCount(notSafe.length - maxShown)} more`] : [],
    '',
    `Account  ${owner}${
      account.requiresEncryption === true ? ', which accepts only encrypted files (--encrypt-to)' : ''
    }`,
    `Stored   ${used(bytes, maxBytes)}, in ${plural(names, 'name')} with ${plural(versions, 'version')}`,
    ...versions > names ? ['         Replaced versions count until they are removed, usually after an hour.'] : [],
    `Today    ${used(today.bytes, today.maxBytes)}, in ${formatCount(today.uploads)} of ${
      plural(today.maxUploads, 'upload')
    }, until midnight UTC`,
    ...maxEntries === undefined ? [] : [`Folders  up to ${formatCount(maxEntries)} files and folders in each`]
  ].map((line) => `${printable(line)}\n`).join('')
}

/** Returns undefined if the client has no account. */
const findAccount = async ({ client, signal }: CtlContext): Promise<Account | undefined> =>
  await accountClient(client).get({ signal }).catch((error: unknown) => {
    if (hasStatus(error, 400, 403, 404)) return undefined
    throw error
  })

/** Prints the account, and returns the names that are not safe. */
async function printAccount ({ client, out, signal }: CtlContext, account: Account): Promise<readonly AccountFile[]> {
  const notSafe: AccountFile[] = []
  let checked = 0
  for await (const file of accountClient(client).files({ signal })) {
    checked++
    if (file.state !== 'safe') notSafe.push(file)
  }
  await out.value(
    {
      ...asObject(accountApi.account.response.encode(account), 'account'),
      not_safe: notSafe.map((file) => ({ ...file }))
    },
    () => accountText(account, checked, notSafe)
  )
  return notSafe
}

/** Prints the account, or else the state of the given names. Returns false if the client has no account. */
export async function printAccountStatus (context: CtlContext, names: readonly string[]): Promise<boolean> {
  const [{ client, out, signal }, found] = [context, await findAccount(context)]
  if (found === undefined) return false
  if (names.length === 0) await printAccount(context, found)
  const find = typedNameFinder(context)
  for (const name of names) {
    if (await find(name) === undefined) throw nameNotFound(name)
    for await (const file of accountClient(client).files({ name, signal })) {
      await out.value({ ...file }, () => `${printable(file.name)} ${stateTexts[file.state]}\n`)
    }
  }
  return true
}

export const account = command({
  description: `Shows the account of an upload token: whether its files are safe, the bytes used, and its limits.

The oldest version of a name counts in full, and a later one by what it has added, but as at least 64 KiB. A removed file counts while a version has it. A replaced version stays until it is removed, which takes at least an hour by default. \`name rm NAME@VERSION\` removes it at once.

The exit code is 4 unless all names are safe.`,
  examples: [['account', 'show the usage, and whether the files are safe'], ['--enc json account', 'print JSON']],
  notes: 'Set CLUSTER_CREDENTIALS to the token.',
  flags: { eraseRemoved: toggle('ask the server to erase the files that you have removed or replaced so far') },
  run: async (context) => {
    const found = await findAccount(context)
    if (found === undefined) {
      throw new UsageError(
        'this needs an upload token in CLUSTER_CREDENTIALS, and a server with credentials that runs pinswarm 0.7.0 or later'
      )
    }
    if (context.flags.eraseRemoved) {
      await accountClient(context.client).eraseRemoved(context)
      return context.err('The server will erase your removed files within two days. Its backups may keep them.\n')
    }
    const notSafe = await printAccount(context, found)
    if (notSafe.length > 0) throw new DamageError('not all files are safe. Keep your own copies, and check again later')
  }
})

/** Routes with which an operator manages each customer, who is the owner of upload tokens. */
import { checked, choice, cid, integer, listOf, optional, struct, text } from '../../base/encoding/json-codec.ts'
import { customerJson, customersJson, monthlyUsageJson } from '../../features/customers/views.ts'
import { settingsFields } from '../../features/publishing/account-limits.ts'
import { monthPattern } from '../../features/rewards/month.ts'
import { define, route } from './definition.ts'

export const limitNames = ['max_bytes', 'max_entries', 'daily_uploads', 'daily_bytes'] as const

const unconfirmed = listOf(text).about('the servers that may have a gateway, and have not confirmed the change')
const unknown = { 400: 'invalid owner', 404: 'the owner has no names, and no tokens or settings on this server' }

export const customersApi = define({
  customers: route('GET', '/customers', ['admin'], { needs: 'admin', response: customersJson, noStore: true }).about({
    summary: 'List the names, the bytes and the quota of each customer',
    returns: 'everyone who has names under `users/OWNER/` or a valid upload token of this server, sorted by owner',
    failures: { 500: 'failed to read the token file' }
  }),
  customersUsage: route('GET', '/customers/usage', ['admin'], {
    needs: 'admin',
    query: {
      month: optional(checked(text, (month) => monthPattern.test(month), 'the month must have the form 2027-01'))
        .about('the month in UTC, such as 2027-01; the current month by default')
    },
    response: monthlyUsageJson,
    noStore: true
  }).about({
    summary: 'Get the byte-days and the downloads of each customer in a month, as CSV',
    returns: 'the CSV file, and the days that it covers and lacks'
  }),
  customer: route('GET', '/accounts/:owner', ['admin'], { needs: 'admin', response: customerJson, noStore: true })
    .about({
      summary: 'Get the account of one customer',
      returns: 'the account',
      failures: unknown
    }),
  customerSet: route('POST', '/accounts/:owner', ['admin'], {
    needs: 'admin',
    body: struct({ ...settingsFields, reset: optional(listOf(choice(limitNames))).about('the limits to set back') }),
    response: customerJson,
    noStore: true
  }).about({
    summary: 'Change the limits of an account on this server',
    description: 'They apply at once to all tokens that this server has issued to the owner.',
    returns: 'the account',
    body: 'the limits to change',
    failures: { ...unknown, 400: 'invalid owner or limit' }
  }),
  customerSuspend: route('POST', '/accounts/:owner/suspension', ['admin'], {
    needs: 'admin',
    response: struct({ unconfirmed })
  }).about({
    summary: 'Suspend an account on all servers',
    description:
      'It can still read and remove its files. Its uploads are refused, and its names and links are not served.',
    returns: 'the account is suspended on this server',
    failures: { ...unknown, 409: 'this peer is not trusted' }
  }),
  customerResume: route('DELETE', '/accounts/:owner/suspension', ['admin'], {
    needs: 'admin',
    response: struct({ unconfirmed })
  }).about({
    summary: 'Lift the suspension of an account',
    returns: 'the account is active on this server',
    failures: { ...unknown, 409: 'this peer is not trusted' }
  }),
  customerRemove: route('DELETE', '/accounts/:owner', ['admin'], {
    needs: 'admin',
    lines: struct({
      name: optional(text).about('a name that was removed, with its links'),
      versions: optional(listOf(cid)).about('its versions'),
      tokens: optional(integer).about('in the first line, the number of revoked tokens'),
      unconfirmed: optional(unconfirmed)
    })
  }).about({
    summary: 'Remove an account',
    description:
      'It suspends the account, revokes the tokens that this server has issued, and removes the names. The account stays suspended, because other servers may have issued tokens too.',
    returns: 'a line for the tokens, and one for each name',
    failures: { ...unknown, 409: 'this peer is not trusted, or may lack some of the names' }
  })
})

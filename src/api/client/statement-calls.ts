/** Typed calls for the routes about statements and balances. */
import type { AbortOptions } from '../../component.ts'
import type {
  BalanceJson,
  GrantJson,
  Period,
  StatementJson,
  StatementsJson,
  WithholdingJson
} from '../../rewards/statements/views.ts'
import type { FileJson } from '../../rewards/views.ts'
import type { JsonClient } from './json-client.ts'

type Query = Readonly<Record<string, string | number | boolean>>

const ofStatement = (name: string | number): string => `/statements/${encodeURIComponent(name)}`

/** A statement is named by its number, its month, or `last`. */
export function statementCalls (client: JsonClient, options: AbortOptions = {}) {
  const call = async (method: 'GET' | 'POST' | 'DELETE', path: string, query: Query = {}): Promise<unknown> => {
    const given = Object.entries(query).flatMap(([name, value]) => value === '' ? [] : [[name, String(value)]])
    return await client.rewards(method, given.length === 0 ? path : `${path}?${new URLSearchParams(given)}`, options)
  }
  return {
    list: async () => await call('GET', '/statements') as StatementsJson,
    balance: async (peer: string) => await call('GET', `/peers/${encodeURIComponent(peer)}/balance`) as BalanceJson,
    statement: async (name: string | number) => await call('GET', ofStatement(name)) as StatementJson,
    preview: async (period: Period) => await call('GET', '/statement-preview', period) as StatementJson,
    file: async (name: string | number, format = '') =>
      await call('GET', `${ofStatement(name)}/file`, { format }) as FileJson,
    issue: async (period: Period, skipOpen = false) =>
      await call('POST', '/statements', { ...period, 'skip-open': skipOpen }) as StatementJson,
    markPaid: async (name: string | number, reference: string, date = '') =>
      await call('POST', `${ofStatement(name)}/paid`, { reference, date }) as StatementJson,
    withhold: async (address: string, reason: string) =>
      await call('POST', '/withheld', { address, reason }) as WithholdingJson,
    release: async (address: string) => await call('DELETE', '/withheld', { address }) as WithholdingJson,
    grant: async (epochs: string, reason: string, like = '') =>
      await call('POST', '/grants', { epochs, reason, like }) as { readonly grants: readonly GrantJson[] }
  }
}

/** Describes whether a server's webhook and heartbeat reach anyone. Shared by the CLI and the dashboard. */
import type { Settings } from '../../config/settings/types.ts'
import type { HeartbeatState } from '../../features/alerts/types.ts'
import type { Problem } from '../../model/problem.ts'

/** Describes a heartbeat that is set, in whole sentences. `ago` formats a Unix time in ms. */
export function heartbeatText (
  { last_sent: last, withheld, error }: HeartbeatState,
  ago: (time: number) => string
): string {
  const sent = last === undefined ? 'Not sent yet.' : `Last sent ${ago(Date.parse(last))}.`
  if (withheld !== undefined) return `Withheld, because ${withheld}. ${sent}`
  return error === undefined ? sent : `Failing, because ${error}. ${sent}`
}

type Facts = Pick<Settings, 'values' | 'read_only' | 'webhook' | 'heartbeat'>

/** Returns the command that sets a URL, or the reason why that command would be refused. */
const remedy = (advice: string, name: string, readOnly: string | undefined): Pick<Problem, 'advice' | 'commands'> =>
  readOnly === undefined
    ? { advice, commands: [['To set the URL', `pinswarm settings set ${name}=URL`]] }
    : { advice: `${advice} ${readOnly}` }

function webhookProblem ({ values, read_only: { alert_webhook_url: readOnly }, webhook }: Facts): Problem | undefined {
  if (values.alert_webhook_url === '') {
    // A server does not know the settings of the others.
    const advice = 'It has no webhook, so you receive alerts only if another server has one.'
    return { title: 'This machine sends its alerts to nobody', ...remedy(advice, 'webhook', readOnly) }
  }
  if (webhook.error === undefined) return undefined
  const { advice, commands = [] } = remedy(
    webhook.pending === 0 ? 'The last test failed.' : 'It keeps trying.',
    'webhook',
    readOnly
  )
  return {
    title: `This machine cannot deliver its alerts, because ${webhook.error}`,
    advice,
    commands: [...commands, ['To test it', 'pinswarm settings test-webhook']]
  }
}

function heartbeatProblem ({ read_only: readOnly, heartbeat: { withheld, error } = {} }: Facts): Problem | undefined {
  if (withheld !== undefined) {
    return { title: `This machine withholds its heartbeat, because ${withheld}`, advice: 'It resumes when that ends.' }
  }
  return error === undefined ? undefined : {
    title: `This machine cannot send its heartbeat, because ${error}`,
    ...remedy('It keeps trying.', 'heartbeat', readOnly['heartbeat_url'])
  }
}

export const notificationProblems = (settings: Facts): readonly Problem[] =>
  [webhookProblem(settings), heartbeatProblem(settings)].filter((problem) => problem !== undefined)

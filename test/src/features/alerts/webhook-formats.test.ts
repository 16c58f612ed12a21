import { expect, it } from 'vitest'
import { webhookBody } from '../../../../src/features/alerts/webhook-formats.ts'
import { webhookReason } from '../../../../src/features/alerts/webhook-reason.ts'

const discord = 'https://discord.com/api/webhooks/123/s3cret'
const googleChat = 'https://chat.googleapis.com/v1/spaces/AAA/messages?key=k3y&token=s3cret%3D'
const gotify = 'https://push.test/message?token=s3cret'
const ntfy = 'https://ntfy.sh/s3cret'

function sent (url: string, lines: readonly string[], isUrgent = true): Record<string, unknown> {
  const { type, body } = webhookBody(new URL(url), { lines, isUrgent, details: { events: [] } })
  return type === 'application/json' ? JSON.parse(body) as Record<string, unknown> : { plain: body }
}

it.each([
  [discord, { content: '\\<users/all>\n\\[a\\](b)', allowed_mentions: { parse: [] } }],
  [googleChat, { text: '‹users/all›\n[a](b)' }],
  [`${gotify}#gotify`, { message: '<users/all>\n[a](b)', priority: 8 }],
  [`${ntfy}#ntfy`, { plain: '<users/all>\n[a](b)' }]
])('uses the format of %s', (url, body) => {
  expect(sent(url, ['<users/all>', '[a](b)'])).toEqual(body)
})

it('gives a Gotify message that is not urgent a lower priority, which still makes a sound', () => {
  expect(sent(`${gotify}#gotify`, ['RESOLVED'], false)).toEqual({ message: 'RESOLVED', priority: 4 })
})

it.each([`${discord}/slack`, gotify, ntfy, 'https://notdiscord.com/#other'])(
  'keeps the default format for %s',
  (url) => {
    expect(sent(url, ['<a>'])).toEqual({ text: '&lt;a&gt;', events: [] })
  }
)

it.each([[discord, 2000], [googleChat, 4096], [`${ntfy}#ntfy`, 4095]])(
  'fits every event into the limit of %s',
  (url, limit) => {
    const text = String(Object.values(sent(url, Array.from({ length: 12 }, () => `ALERT: ${'<😀'.repeat(500)}`)))[0])
    expect(new TextEncoder().encode(text).length).toBeLessThanOrEqual(limit)
    expect([text.match(/^ALERT/gm)?.length, text.isWellFormed()]).toEqual([12, true])
  }
)

it.each([
  [discord, '{"message":"Invalid Webhook Token","code":50027}', 'Invalid Webhook Token'],
  [googleChat, '{"error":{"code":400,"message":"API key not valid"}}', 'API key not valid'],
  [gotify, '{"error":"Unauthorized","errorDescription":"provide a valid token"}', 'provide a valid token'],
  [ntfy, '{"code":40301,"http":403,"error":"forbidden"}', 'forbidden'],
  [ntfy, '<html>s3cret</html>', ''],
  [ntfy, 'no\n\x1b[31mway', 'no \\x1b[31mway'],
  [ntfy, 'x'.repeat(100_000), `${'x'.repeat(200)}…`],
  [ntfy, '{"path":"\\/\\u00733cret"}', '{"path":"/…"}'],
  [gotify, `bad: ${encodeURIComponent(gotify)} S3CRET s3cr`, 'bad: https://….…/message?token=… … …'],
  ['https://ana:p%C3%A4ss@a.test/', 'ana:päss or YW5hOnDDpHNz', '…:… or …']
])('shows the reason of a failure without secrets (%#)', (url, body, reason) => {
  expect(webhookReason(body, new URL(url), 'Basic YW5hOnDDpHNz')).toBe(reason)
})

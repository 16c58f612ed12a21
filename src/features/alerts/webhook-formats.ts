/** The request bodies that the receivers of alerts accept. */
import { escapeMarkup } from '../../base/encoding/html.ts'

export interface WebhookMessage {
  /** The human-readable text. It contains names that other members choose, so it must not trigger chat mentions. */
  readonly lines: readonly string[]
  /** Whether the message reports a new problem, or tests how such a report arrives. */
  readonly isUrgent: boolean
  /** The fields for programs, which only the default format includes. */
  readonly details: object
}

export interface WebhookBody {
  readonly type: string
  readonly body: string
}

const json = (value: object): WebhookBody => ({ type: 'application/json', body: JSON.stringify(value) })

/** Joins lines. If they exceed `maxBytes` of UTF-8, shortens the long ones, so that every event still appears. */
function fitted (lines: readonly string[], maxBytes: number): string {
  const [encoder, whole] = [new TextEncoder(), lines.join('\n')]
  if (encoder.encode(whole).length <= maxBytes) return whole
  const space = new Uint8Array(Math.floor(maxBytes / lines.length) - encoder.encode('…\n').length)
  return lines.map((line) => {
    const { read } = encoder.encodeInto(line, space)
    return read < line.length ? `${line.slice(0, read)}…` : line
  }).join('\n')
}

/** Escapes Slack's markup and broadcast mentions. */
const forSlack = (line: string): string =>
  escapeMarkup(line).replaceAll(/@(?=(?:channel|here|all|everyone)\b)/gi, '@\u200b')
/** Escapes the Markdown that could disguise a link or hide text. */
const forDiscord = (line: string): string => line.replaceAll(/[\\[\]*_~`|<]/g, '\\$&')
/** Replaces angle brackets, which Google Chat uses for mentions and links. */
const forGoogleChat = (line: string): string => line.replaceAll('<', '‹').replaceAll('>', '›')

/**
 * Identifies the receiving service. Google Chat and Discord, which reject the default format, are recognized by host
 * name. Other services may be self-hosted, so the URL fragment must name them, as in `#ntfy`.
 */
function serviceOf ({ hostname, pathname, hash }: URL): string {
  if (hostname === 'chat.googleapis.com') return 'google-chat'
  // With `/slack` after the token, Discord accepts the default format.
  const isDiscord = /(?:^|\.)discord(?:app)?\.com$/.test(hostname) && !/\/slack\/?$/.test(pathname)
  return isDiscord ? 'discord' : hash.slice(1)
}

/** Encodes a message for the receiver at a URL. */
export function webhookBody (url: URL, { lines, isUrgent, details }: WebhookMessage): WebhookBody {
  switch (serviceOf(url)) {
    case 'discord':
      return json({ content: fitted(lines.map(forDiscord), 2000), allowed_mentions: { parse: [] } })
    case 'google-chat':
      // Omit `details`, because Google Chat rejects unknown fields.
      return json({ text: fitted(lines.map(forGoogleChat), 4000) })
    case 'gotify':
      // Gotify's default priority is 0, which is silent. Its Android app plays a sound from 4, and also vibrates from 8.
      return json({ message: lines.join('\n'), priority: isUrgent ? 8 : 4 })
    case 'ntfy':
      // Stay below 4,096 bytes, the size at which ntfy turns a message into an attachment.
      return { type: 'text/plain; charset=utf-8', body: fitted(lines, 4000) }
    default:
      return json({ text: lines.map(forSlack).join('\n'), ...details })
  }
}

/** Renders the public page of a community. It has no script and loads nothing. */
import { plural } from '../../../../../src/base/encoding/counts.ts'
import { portableWord, shellWord } from '../../../../../src/base/encoding/shell-words.ts'
import { money, type SummaryJson, termsText, whatAnAuditShows } from '../../../../../src/features/rewards/views.ts'
import { humanBytes } from '../../format/humanize.ts'
import { Html, html } from './html.ts'

/** Each option is an empty string if it was not given. */
export interface PageOptions {
  readonly title: string
  /** An HTTP(S) URL, an email address or plain text. */
  readonly contact: string
  /** The URL of the pinswarm package. */
  readonly packageUrl: string
  readonly invitation: string
  readonly hasSecret: boolean
}

const style = new Html(`
:root { color-scheme: light dark; --text: #1b2227; --muted: #55616a; --back: #fff; --box: #f1f4f6; --link: #075f9c; }
@media (prefers-color-scheme: dark) {
  :root { --text: #e6ebee; --muted: #a3afb7; --back: #14181b; --box: #20272c; --link: #7cc0f2; }
}
body { max-width: 46rem; margin: 0 auto; padding: 2rem 1rem; font: 1rem/1.5 system-ui, sans-serif;
  color: var(--text); background: var(--back); overflow-wrap: anywhere; }
h1 { margin: 0; line-height: 1.2; }
h2 { margin-top: 2rem; }
a { color: var(--link); }
ol, ul { padding-left: 1.4rem; }
li { margin: .5rem 0; }
dl { display: grid; grid-template-columns: repeat(auto-fit, minmax(13rem, 1fr)); gap: .75rem; }
dl > div, pre { padding: .75rem 1rem; border-radius: .5rem; background: var(--box); }
dd { margin: 0; }
dt + dd { font-size: 1.6rem; line-height: 1.3; font-weight: 600; }
dd + dd, footer { color: var(--muted); font-size: .875rem; }
pre { margin: .5rem 0; white-space: pre-wrap; user-select: all; }
footer { margin-top: 2rem; }
`)

const dateText = (time: number): string =>
  new Date(time).toLocaleDateString('en-GB', { day: 'numeric', month: 'long', year: 'numeric', timeZone: 'UTC' })

const figure = (name: string, value: string, note: string): Html =>
  html`<div><dt>${name}</dt><dd>${value}</dd><dd>${note}</dd></div>`

function earnedFigure ({ at, earned, terms: { unit, slots, slotSeconds } }: SummaryJson): Html {
  if (earned === null) return figure('One TB earned', 'No data yet', 'No paid storage last month or this month.')
  const { begin, end, epochs, microPerTB } = earned
  const isThisMonth = new Date(begin).getUTCMonth() === new Date(at).getUTCMonth()
  const span = [...new Set([dateText(begin), dateText(end - 1)])].join(' to ')
  // Round down to hundredths, unless that would hide most of the amount.
  const amount = BigInt(microPerTB) < 1_000_000n ? BigInt(microPerTB) : BigInt(microPerTB) / 10_000n * 10_000n
  return figure(
    `One TB earned ${isThisMonth ? 'this month' : 'last month'}`,
    money(amount, unit),
    `In ${plural(epochs, slots * slotSeconds === 86_400 ? 'day' : 'epoch')}, ${span}, after all deductions.`
  )
}

function termsOf ({ terms, minimumMicro, peers, creditedBytes }: SummaryJson): readonly string[] {
  const sentences = termsText(terms, 0, humanBytes, { bytes: creditedBytes, otherPeers: peers, ownBytes: 0 })
  if (minimumMicro === null) return sentences
  const minimum = ` A balance below ${money(minimumMicro, terms.unit)} is carried forward.`
  return [...sentences, `Earnings are paid by monthly statements.${minimumMicro > 0 ? minimum : ''}`]
}

function contactOf (contact: string): Html {
  if (/^https?:\/\/\S+$/.test(contact)) return html`<a href="${contact}">${contact}</a>`
  return /^[^\s@:]+@[^\s@:]+$/.test(contact) ? html`<a href="mailto:${contact}">${contact}</a>` : html`${contact}`
}

/** Quotes a URL. The reader's shell is unknown, so this falls back to POSIX only if no form works in every shell. */
const urlArgument = (url: string): string => portableWord(url) ?? shellWord(url, 'posix')

function steps ({ contact, packageUrl, invitation, hasSecret }: PageOptions): readonly Html[] {
  const needed = [
    ...packageUrl === '' ? ['the pinswarm package'] : [],
    ...invitation === '' ? ['an invitation'] : hasSecret ? [] : ['the cluster secret']
  ]
  const whom = contact === '' ? html`the community` : contactOf(contact)
  return [
    ...needed.length === 0 ? [] : [html`<li>Ask ${whom} for ${needed.join(' and ')}.</li>`],
    html`<li>Install pinswarm. It needs Node.js 26.1 or later.
<pre>npm install --global ${packageUrl === '' ? './pinswarm-VERSION.tgz' : urlArgument(packageUrl)}</pre></li>`,
    html`<li>Join, and keep the command running. Replace ${invitation === '' && html`<code>INVITATION</code>, `}the size
and <code>ADDRESS</code>, which is your payout address, such as <code>iban:…</code> or <code>eth:0x…</code>.
<pre>pinswarm join ${invitation === '' ? 'INVITATION' : invitation} --max-storage 500GB --pay-to ADDRESS</pre></li>`,
    html`<li>Send your peer ID to ${whom}. The payer admits each machine by hand, and pay starts with the next epoch.
<pre>pinswarm id</pre></li>`,
    html`<li>See your status and your earnings.
<pre>pinswarm rewards</pre></li>`
  ]
}

export function renderPage (summary: SummaryJson, options: PageOptions): string {
  const { clusterName, at, peers, storedBytes, offeredBytes } = summary
  const title = options.title || `Store content for ${clusterName}`
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${title}</title>
<style>${style}</style>
</head>
<body>
<main>
<h1>${title}</h1>
<p>This community pays you for keeping copies of its content. You earn for what your machine stores, not for the space
that you offer.</p>
<dl>
${earnedFigure(summary)}
${figure('Stored', humanBytes(storedBytes), 'All copies, in the last audited epoch.')}
${figure('Offered', humanBytes(offeredBytes), `Stored and free space of ${plural(peers, 'admitted machine')}.`)}
</dl>
<h2>Terms</h2>
<ul>
${termsOf(summary).map((sentence) => html`<li>${sentence}</li>`)}
</ul>
<p>${whatAnAuditShows}</p>
<h2>Join</h2>
<p>You need a computer that stays online. It needs no open port. ${
  options.hasSecret
    ? 'The invitation below is public, so anyone can read the content and your payout address.'
    : 'Every member can read the content and your payout address.'
}</p>
<ol>
${steps(options)}
</ol>
<p>To leave, run <code>pinswarm rewards leave --wait</code>. It hands your copies over to other machines.</p>
</main>
<footer>Figures of ${dateText(at)}. Once you have joined, <code>pinswarm rewards verify</code> recomputes the
earnings from signed records. Free space is as the online machines report it.</footer>
</body>
</html>
`.text
}

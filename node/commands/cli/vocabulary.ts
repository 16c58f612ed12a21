/**
 * `pinswarm` shares its reports with the IPFS Cluster programs, but says files, copies and machines
 * where they say pins, replicas and peers. See the glossary in docs/concepts.md.
 */

/** The first rule that matches at a position applies. A rule without a replacement keeps the text. */
const rules: ReadonlyArray<readonly [pattern: RegExp, replacement?: string]> = [
  // Commands, values and fixed terms.
  [/peers (?:ls|rm|drain|set|mode|manage|for details)|pin (?:add|rm|set|ls|restore|erase|import|update)|peer IDs?|(?:Go|IPFS) peers?/],
  [/(?:direct|recursive) pins?/],
  // The process, because "restart the machine" would ask for a reboot.
  [
    /(?<=(?:start|stop|run)(?:s|ing)? |require )(?:the|this|a) peer(?!')|the peer(?= must be stopped| running)/,
    'pinswarm'
  ],
  [/peer's machine|peer/, 'machine'],
  [/peers/, 'machines'],
  [/replica/, 'copy'],
  [/replicas/, 'copies'],
  [/replication factors?/, 'number of copies'],
  [/with factor -1/, 'kept everywhere'],
  [/under-replicated/, 'short of copies'],
  [/(?<=lists? the )pinset/, 'files'],
  [/pinset|pin list/, 'file list'],
  // Only the noun: the verb is followed by its object, and has no article or adjective.
  [/pins(?! (?:an?|the|them|it|new|content|CIDs)\b)/, 'files'],
  [
    /(?<=\b(?:a|the|each|every|any|no|one|1|per|another|single|new|old|existing|shared|removed|damaged|unavailable) )pin/,
    'file'
  ]
]

/** Matches quoted text, or a rule. A word is not matched inside a flag, key, path or placeholder. */
const pattern = new RegExp(
  `\`[^\`\\n]*\`|"[^"\\n]*"|(?<![\\w./<|=-])(?:${
    rules.map(([{ source }]) => `(${source})`).join('|')
  })(?![\\w/>|=-]|\\.\\w)`,
  'gi'
)

/** Returns true if the `length` characters at `at` end inside an occurrence of `part` in `text`. */
function isInside (text: string, at: number, length: number, part: string): boolean {
  const start = text.lastIndexOf(part, at + length - 1)
  return start >= 0 && start + part.length >= at + length
}

/** Rewrites text in the vocabulary of `pinswarm`. The strings in `data`, such as file names, stay as they are. */
export function inPlainWords (text: string, data: readonly string[] = []): string {
  const kept = data.filter((part) => /pin|peer|replica|factor/i.test(part))
  return text
    .replaceAll(pattern, (match, ...groups: unknown[]) => {
      const replacement = rules.find((_, index) => groups[index] !== undefined)?.[1]
      const at = Number(groups[rules.length])
      if (replacement === undefined || kept.some((part) => isInside(text, at, match.length, part))) return match
      // Words in capitals are placeholders or statuses.
      if (match === match.toUpperCase()) return match
      const isCapitalized = /^[A-Z]/.test(match) && replacement !== 'pinswarm'
      return isCapitalized ? replacement.charAt(0).toUpperCase() + replacement.slice(1) : replacement
    })
    .replaceAll(
      /(?<=[`"])ipfs-cluster-(?:ctl|service(?= (?:invite|join|secret|token|config|state)\b))(?= )/g,
      'pinswarm'
    )
    .replaceAll(/(?<=[`"])ipfs-cluster-service(?= )/g, 'pinswarm service')
}

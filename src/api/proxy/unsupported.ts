/** Refuses the kubo commands and options that the embedded store lacks, and names what to use instead. */
import { isFalse } from './flags.ts'
import { KuboApiError, notSupported } from './responses.ts'

export const editRemedy = 'To edit a folder, use `pinswarm name put`, `pinswarm name mv` and `pinswarm name rm`'

/** The first row whose pattern matches the start of a command applies. */
const remedies: ReadonlyArray<readonly [commands: RegExp, remedy: string]> = [
  [/^files\/ls\b/, 'Use `pinswarm ls`'],
  [/^files\/read\b/, 'Use `pinswarm cat`'],
  [/^(?:files|object\/patch)\b/, editRemedy],
  [/^object\/diff\b/, 'Use `pinswarm name diff`'],
  [/^name\/resolve\b/, 'Use `pinswarm name ls`'],
  [/^name\b/, 'Use `pinswarm publish`'],
  [
    /^key\b/,
    'To create an IPNS key, use `pinswarm share --ipns`. To list the addresses, use `pinswarm share --status`'
  ],
  [/^(?:pin|repo)\/verify\b/, 'Use `pinswarm ipfs verify`'],
  [/^dag\/stat\b/, 'To see the sizes of files, use `pinswarm ls`'],
  [/^(?:pin\/remote|refs\/local|repo\/ls)\b/, 'To list what the cluster stores, use `pinswarm pin ls`'],
  [/^block\/rm\b/, 'Use `pinswarm rm`, and then `pinswarm pin erase`'],
  [/^(?:swarm|bootstrap|ping)\b/, 'Use `pinswarm peers ls`'],
  [/^(?:routing|dht|provide)\b/, 'To see which machines have a file, use `pinswarm status`'],
  [/^(?:stats|bitswap)\b/, 'Use `pinswarm health bandwidth`'],
  [/^config\b/, 'Use `pinswarm settings show`'],
  [/^(?:diag|log)\b/, 'Use `pinswarm health problems`']
]

export const unsupportedCommand = (name: string): KuboApiError =>
  notSupported(
    `command ${JSON.stringify(name.slice(0, 128))}`,
    remedies.find(([commands]) => commands.test(name))?.[1] ?? 'See `pinswarm --help` for what pinswarm can do'
  )

type Refusal = readonly [commands: RegExp, option: string, isUsed: (value: string) => boolean, remedy?: string]

const isTrue = (value: string): boolean => !isFalse(value)
const isSet = (value: string): boolean => value !== ''
/** The commands that respond with JSON. The others respond with bytes, in kubo too, whatever the encoding. */
const withJson = /^(?!(?:cat|get|block\/get|dag\/get|dag\/export)$)/

const ofFormat: readonly Refusal[] = [
  [withJson, 'encoding', (value) => isSet(value) && value !== 'json'],
  [withJson, 'cid-base', isSet],
  [withJson, 'upgrade-cidv0-in-output', isTrue]
]

/**
 * The options that kubo acts on and the embedded store does not. Options that the `ipfs` command applies itself, such
 * as `output`, are not listed. Like kubo, the store ignores unknown options, which `kubo-rpc-client` sends.
 */
const refusals: readonly Refusal[] = [
  ...ofFormat,
  [/^id$/, 'peerid-base', (value) => isSet(value) && value !== 'b58mh'],
  [/^get$/, 'compression-level', isSet],
  [/^dag\/(?:import|export)$/, 'local-only', isTrue],
  [/^files\/stat$/, 'with-local', isTrue, 'To see which machines have a file, use `pinswarm status`'],
  [/^dag\/import$/, 'fast-provide-root', isTrue, 'To make content public, use `pinswarm share`'],
  [/^dag\/import$/, 'fast-provide-wait', isTrue, 'To make content public, use `pinswarm share`']
]

/** Throws if the request uses an option that would have no effect. */
export function refuseOptions (command: string, query: URLSearchParams): void {
  for (const [commands, option, isUsed, remedy = 'Omit it'] of refusals) {
    if (commands.test(command) && query.getAll(option).some(isUsed)) throw notSupported(`option "${option}"`, remedy)
  }
}

/** Throws if a command that the cluster intercepts is asked for another format of its response. */
export function refuseFormats (query: URLSearchParams): void {
  for (const [, option, isUsed] of ofFormat) {
    if (!query.getAll(option).some(isUsed)) continue
    throw new KuboApiError(501, `option "${option}" is not supported by the calls that act on the cluster. Omit it`)
  }
}

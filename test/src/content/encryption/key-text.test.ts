/** Tests how keys are read from text, why they are refused, and how they are found in files. */
import { expect, it } from 'vitest'
import { decryptionWith, encryptionTo, generateKey } from '../../../../src/content/encryption/age.ts'
import { InvalidKeyError } from '../../../../src/content/encryption/cipher.ts'
import { identitiesIn } from '../../../../src/content/encryption/find-identities.ts'
import {
  decodeKeyText,
  identityProblem,
  keyLines,
  recipientProblem
} from '../../../../src/content/encryption/key-text.ts'
import { seededRandom } from '../../../doubles/random.ts'

const keys = [await generateKey(), await generateKey({ postQuantum: true })]
const utf8 = (text: string): number[] => [...new TextEncoder().encode(text)]
const utf16 = (text: string, isBig = false): number[] =>
  text.split('').flatMap((each) => {
    const pair = [each.charCodeAt(0) % 256, each.charCodeAt(0) >> 8]
    return isBig ? pair.toReversed() : pair
  })
const replaced = (text: string, at: number, other: string): string => text.slice(0, at) + other + text.slice(at + 1)
const wrapped = (text: string): string => `${text.slice(0, 40)}\r\n${text.slice(40)}`

/** Returns the reason of a refusal, which must not quote the end of a private key. */
async function reasonOf (opening: Promise<unknown>): Promise<string> {
  const error = await opening.then(() => expect.unreachable('the key was accepted'), (cause: unknown) => cause)
  if (!(error instanceof InvalidKeyError)) throw error
  for (const { identity } of keys) expect(error.message.toUpperCase()).not.toContain(identity.slice(-20, -8))
  expect(error.cause).toBeUndefined()
  return error.reason
}

it.for([0, 1])('names the cause of each refusal: key %i', async (at) => {
  const { identity, recipient } = keys[at] ?? expect.unreachable()
  const identities = [
    ['mistyped', replaced(identity, 30, identity[30] === 'Q' ? 'P' : 'Q')],
    ['mistyped', replaced(identity, 30, 'O')],
    ['mistyped', replaced(identity, 6, 'K')],
    ['lower_case', identity.toLowerCase()],
    ['wrapped', wrapped(identity)],
    ['wrapped', `# public key: ${wrapped(recipient)}\n${identity}`],
    ['too_short', identity.slice(0, -1)],
    ['too_long', `${identity} # mine`],
    ['public_key', recipient],
    ['empty', `# public key: ${recipient}\n`],
    ['ssh', '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEA\n-----END OPENSSH PRIVATE KEY-----\n'],
    ['hardware', '# Serial: 1\nAGE-PLUGIN-YUBIKEY-1QQQQQQQQQQQQQQQQQQQQQQQQ'],
    ['encrypted', '-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n'],
    ['not_a_key', 'Dear diary']
  ] as const
  for (const [reason, text] of identities) expect(await reasonOf(decryptionWith([text])), text).toBe(reason)
  const recipients = [
    ['mistyped', replaced(recipient, 30, recipient[30] === 'q' ? 'p' : 'q')],
    ['mistyped', replaced(recipient, 12, '1')],
    ['upper_case', recipient.toUpperCase()],
    ['wrapped', wrapped(recipient)],
    ['too_short', recipient.slice(0, -1)],
    ['private_key', identity],
    ['private_key', `# created\n${identity.toLowerCase()}`],
    ['ssh', 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 anna@laptop'],
    ['hardware', `age1yubikey1${'q'.repeat(59)}`],
    ['empty', ' ']
  ] as const
  for (const [reason, text] of recipients) expect(await reasonOf(encryptionTo([text])), text).toBe(reason)
  expect([identityProblem(identity), recipientProblem(recipient)]).toEqual([undefined, undefined])
})

it.for([0, 1])('reads and finds a key in each encoding, whatever that of its comment: key %i', async (at) => {
  const { identity, recipient } = keys[at] ?? expect.unreachable()
  const text = `# 上 Schlüssel\r\n\r\n${identity}\r\n`
  const files = [
    utf8(text),
    utf8(`\uFEFF${text}`),
    utf16(`\uFEFF${text}`),
    utf16(`\uFEFF${text}`, true),
    utf16(`${identity}\n`),
    [...utf8('# Schl'), 0xfc, ...utf8(`ssel\r${identity}`)],
    [...utf8(`${identity}\n`), ...utf16('\uFEFF# Schlüssel\r\n')]
  ].map((bytes) => Uint8Array.from(bytes))
  for (const file of files) {
    expect((await decryptionWith([decodeKeyText(file)])).recipients).toEqual([recipient])
    expect(identitiesIn(file)).toEqual([identity])
  }
})

it('finds a key inside other text, but no mention of one', () => {
  const { identity, recipient } = keys[0] ?? expect.unreachable()
  const found = (text: string) => identitiesIn(Uint8Array.from(utf8(text)))
  for (const text of [`KEY="${identity}"`, wrapped(identity), identity.toLowerCase(), identity.padStart(32_768)]) {
    expect(found(text)).toEqual([identity])
  }
  expect(found(`A key starts with AGE-SECRET-KEY-1, as in ${identity.slice(0, 30)}…, not ${recipient}`)).toEqual([])
})

it('accepts a damaged key file only with its own key, and fails only with InvalidKeyError', async () => {
  const { identity, recipient } = keys[0] ?? expect.unreachable()
  for (let seed = 0; seed < 300; seed++) {
    const [random, text] = [seededRandom(seed), `\uFEFF# public key: ${recipient}\n${identity}\n`]
    const below = (limit: number): number => Math.floor(random() * limit)
    const bytes = seed % 2 === 0 ? utf8(text) : utf16(text)
    for (let edits = below(4); edits >= 0; edits--) {
      bytes.splice(below(bytes.length), below(3), ...Array.from({ length: below(3) }, () => below(256)))
    }
    const decoded = decodeKeyText(Uint8Array.from(bytes))
    for (const { key } of keyLines(decoded)) expect(key, `seed ${seed}`).toMatch(/^[^#\s]/)
    const opening = decryptionWith([decoded])
    const decryption = await opening.catch(async () => void await reasonOf(opening))
    expect(decryption?.recipients ?? [recipient], `seed ${seed}`).toEqual([recipient])
  }
})

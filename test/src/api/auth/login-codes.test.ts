/** Tests the single-use codes in the login links of customers. */
import { expect, test } from 'vitest'
import { asLoginCode, checkToken, newToken, tokenForCode, type TokenRecord } from '../../../../src/api/auth/tokens.ts'

const week = 7 * 86_400_000
const sourceOf = (record: TokenRecord) => ({ find: async (id: string) => id === record.id ? record : undefined })
const create = async (expiresAt?: number) =>
  await asLoginCode(await newToken({ owner: 'ana', scopes: ['publish'], maxBytes: 1e6 }, 0, expiresAt))

test('a code is not a token, and a token is not a code', async () => {
  const { token: code, record } = await create()
  for (const text of [code, code.replace('pwc', 'pwt')]) {
    expect(await checkToken(sourceOf(record), text, 1)).toBeUndefined()
  }
  const issued = await tokenForCode(sourceOf(record), code, 1) ?? expect.unreachable()
  const source = sourceOf(issued.record)
  expect(await checkToken(source, issued.token, 2 * week)).toMatchObject({ owner: 'ana', maxBytes: 1e6 })
  for (const text of [code, issued.token, issued.token.replace('pwt', 'pwc')]) {
    expect(await tokenForCode(source, text, 1)).toBeUndefined()
  }
})

test.each([[undefined, week], [1000, 1000]])(
  'a code ends after a week, or with its token (%s)',
  async (expiresAt, end) => {
    const { token: code, record } = await create(expiresAt)
    expect(await tokenForCode(sourceOf(record), code, end - 1)).toBeDefined()
    expect(await tokenForCode(sourceOf(record), code, end)).toBeUndefined()
  }
)

import { badRequest } from '../errors.ts'
import type { ApiRequest } from './response.ts'

/** Reads a request body as text. Throws a 400 error if it has more than `maxLength` characters. */
export async function bodyText ({ body }: ApiRequest, maxLength: number): Promise<string> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of body ?? []) {
    text += decoder.decode(chunk, { stream: true })
    if (text.length > maxLength) throw badRequest('request body too large')
  }
  return text + decoder.decode()
}

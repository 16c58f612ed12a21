/** Runs the shared `POST /add` test suite against a real in-process peer. */
import { describe } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { addContract } from '../../contract/add-parameters.ts'

describe('POST /add', () => {
  addContract(async (peer, query, type, body) => {
    const { response, trailers } = await createApi(peer).fetch({
      method: 'POST',
      url: `http://localhost/add?${query}`,
      headers: new Headers({ 'content-type': type }),
      body: new Blob([body]).stream() as unknown as AsyncIterable<Uint8Array>,
      signal: new AbortController().signal
    })
    const text = await response.text()
    return {
      status: response.status,
      text,
      streamError: (await trailers)?.find(([name]) => name === 'X-Stream-Error')?.[1]
    }
  })
})

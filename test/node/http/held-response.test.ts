import { IncomingMessage } from 'node:http'
import { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { whenUploaded } from '../../../node/http/held-response.ts'
import { Upload } from '../../../node/http/upload.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { toArray } from '../../../src/base/async/to-array.ts'

it.for(
  [
    ['waits for a proxy to finish its request', { via: '1.1 Caddy' }, 'timer'],
    ['does not delay a direct request', {}, 'response']
  ] as const
)('a response that is ready at once %s', async ([, headers, first]) => {
  const incoming = Object.assign(new IncomingMessage(new Socket()), { headers, complete: true })
  for (const chunk of ['{}', null]) incoming.push(chunk)
  const upload = new Upload(incoming, undefined)
  await toArray(upload)
  const response = whenUploaded(new ApiResponse({ status: 200, body: 'done' }), upload)
  expect(await Promise.race([response.then(() => 'response'), sleep(0, 'timer')])).toBe(first)
  expect((await response).body).toBe('done')
})

/** Checks the OpenAPI 3.1 document with a third-party validator. */
import { Validator } from '@seriousme/openapi-schema-validator'
import { expect, test } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { ClusterClient, localTransport } from '../../../src/api/client.ts'
import { openApiOf } from '../../../src/api/openapi-document.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'

test.each([[undefined], [{ ana: 'secret' }]])('is valid OpenAPI 3.1 with credentials %j', async (credentials) => {
  const client = new ClusterClient({
    transport: localTransport(
      createApi(new MemoryCluster(), {
        login: credentials === undefined ? undefined : loginWith(credentials),
        describe: openApiOf
      })
    ),
    credentials: { user: 'ana', password: 'secret' }
  })
  const description = await client.openApi() as Record<string, unknown>
  const validator = new Validator()
  expect(await validator.validate(description)).toEqual({ valid: true })
  expect(validator.version).toBe('3.1')
  // Every reference must resolve.
  expect(() => validator.resolveRefs()).not.toThrow()
  expect(await new Validator().validate({ ...description, paths: { '/x': { get: { responses: 7 } } } })).toMatchObject({
    valid: false
  })
})

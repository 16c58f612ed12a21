import { expect, it } from 'vitest'
import { redactUrl } from '../../../node/http/access-log.ts'

it.each([
  ['/api/v0/refs/local?api-auth=basic%3Aana%3Asecret&x=1', '/api/v0/refs/local?api-auth=hidden&x=1'],
  ['/a?x=1&api-auth=secret', '/a?x=1&api-auth=hidden'],
  ['/a?api%2Dauth=secret', '/a?api%2Dauth=hidden'],
  ['/a?b=api-auth&c=d', '/a?b=api-auth&c=d'],
  ['/pins?name=a=b', '/pins?name=a=b'],
  ['/', '/']
])('%s is logged as %s', (url, shown) => {
  expect(redactUrl(url)).toBe(shown)
})

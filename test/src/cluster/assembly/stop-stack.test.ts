import { expect, it } from 'vitest'
import { StopStack } from '../../../../src/cluster/assembly/stop-stack.ts'

it('stops everything in reverse order, including a component that failed to start', async () => {
  const stopped: string[] = []
  const stop = (name: string) => async () => void stopped.push(name)
  const stack = new StopStack()
  stack.defer(stop('store'))
  await stack.start({ start: async () => {}, stop: stop('peer') })
  const api = { start: async () => await Promise.reject(new Error('port in use')), stop: stop('api') }
  await expect(stack.start(api)).rejects.toThrow('port in use')
  await stack.stop()
  expect(stopped).toEqual(['api', 'peer', 'store'])
})

import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { largeChunks } from '../../../node/system/large-chunks.ts'
import { collect, settle } from '../../contract/values.ts'

it('joins the chunks that have arrived', async () => {
  const chunks = await collect(largeChunks(Readable.from(['a', 'b', 'c'], { objectMode: false })))
  expect(chunks).toEqual([new TextEncoder().encode('abc')])
})

it('stops reading while the consumer is busy', async () => {
  let produced = 0
  const endless = new Readable({ read: () => void endless.push(Buffer.alloc(65_536, produced++)) })
  await largeChunks(endless).next()
  await settle(20)
  expect(produced).toBeLessThan(40)
})

it('throws if the stream is destroyed', async () => {
  const stream = new PassThrough()
  const reading = collect(largeChunks(stream))
  stream.write('part', () => stream.destroy())
  await expect(reading).rejects.toMatchObject({ code: 'ERR_STREAM_PREMATURE_CLOSE' })
})

it('leaves the stream open if the consumer stops', async () => {
  const stream = new PassThrough()
  stream.write('first')
  for await (const _ of largeChunks(stream)) break
  expect(await text(stream.end('second'))).toBe('second')
})

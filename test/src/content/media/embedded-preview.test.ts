/** Tests the extraction of the preview from a photo. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { embeddedPreview } from '../../../../src/content/media/embedded-preview.ts'
import { halves, photo } from './photos.ts'

test.each([1, 3, 6, 8])('returns the preview with the orientation %i of the photo', async (orientation) => {
  const preview = await embeddedPreview(photo(orientation)) ?? expect.unreachable()
  expect(preview.subarray(38)).toEqual(halves.subarray(2))
  expect(preview[31]).toBe(orientation)
})

test('returns nothing for a file without a preview', async () => {
  for (const bytes of [halves, new Uint8Array(), new TextEncoder().encode('<svg/>')]) {
    expect(await embeddedPreview(bytes)).toBeUndefined()
  }
})

test('never rejects a damaged photo, and returns no more than it was given', async () => {
  const whole = photo(6)
  const damage = fc.array(fc.tuple(fc.nat(100), fc.nat(255)), { maxLength: 6 })
  await fc.assert(fc.asyncProperty(damage, fc.nat(whole.length), async (changes, cut) => {
    const bytes = whole.slice(0, whole.length - cut)
    for (const [at, value] of changes) bytes[at] = value
    expect((await embeddedPreview(bytes))?.length ?? 0).toBeLessThanOrEqual(bytes.length + 36)
  }))
})

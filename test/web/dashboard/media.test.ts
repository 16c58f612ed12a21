/** Tests the file names used for opening and downloading pins. */
import { expect, it } from 'vitest'
import { fileNameOf } from '../../../web/dashboard/content/media.ts'

it('appends an extension if the name has no known extension', () => {
  const bytes = (text: string): Uint8Array => Uint8Array.from(text, (sign) => sign.charCodeAt(0))
  const [jpeg, pdf] = [bytes('\xff\xd8\xff\xe0'), bytes('%PDF-1.7\n%\xe2\xe3')]
  expect([
    fileNameOf('Holiday', jpeg),
    fileNameOf('photo.jpeg', jpeg),
    fileNameOf('bill.final', pdf),
    fileNameOf('bill.pdf', pdf)
  ]).toEqual(['Holiday.jpg', 'photo.jpeg', 'bill.final.pdf', 'bill.pdf'])
  expect(fileNameOf('logo', bytes('<?xml version="1.0"?>\n<!DOCTYPE svg PUBLIC "a" "b">\n<svg>'))).toBe('logo.svg')
  expect([fileNameOf('Makefile', bytes('all: build')), fileNameOf('data', bytes('\0\x01'))]).toEqual([
    'Makefile.txt',
    'data'
  ])
})

/** Tests how the table of mounts shows that a file system has no modes. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { hasNoModes, mountOf, parseMounts } from '../../../node/system/file-modes.ts'

const mounts = parseMounts(String.raw`/dev/vda / ext4 rw,relatime 0 0
/dev/sdb1 /media/my\040stick exfat rw,fmask=0022 0 0
tmpfs /media/my\040stick/inner tmpfs rw 0 0
//nas/a /mnt/plain cifs rw,nounix,file_mode=0755 0 0
//nas/b /mnt/acl cifs rw,nounix,modefromsid 0 0
C:\134 /mnt/c 9p rw,aname=drvfs;path=C:;uid=1000 0 0
D:\134 /mnt/d 9p rw,aname=drvfs;path=D:;metadata 0 0
/dev/disk4s1 on /Volumes/NO NAME (2) (msdos, local, nodev)
/dev/disk5s1 on /Volumes/Work (apfs, local)`)

it.for(
  [
    ['/home/anna', false],
    ['/media/my stick', true],
    ['/media/my stick/photos', true],
    ['/media/my sticks', false],
    ['/media/my stick/inner/a', false],
    ['/mnt/plain/a', true],
    ['/mnt/acl/a', false],
    ['/mnt/c/a', true],
    ['/mnt/d/a', false],
    ['/Volumes/NO NAME (2)/a', true],
    ['/Volumes/Work/a', false]
  ] as const
)('finds whether %s lacks modes', ([path, lacks]) => {
  expect(hasNoModes(mountOf(mounts, path) ?? expect.unreachable())).toBe(lacks)
})

it('returns only absolute paths for any text', async () => {
  const part = fc.oneof(fc.string(), fc.constantFrom(' on /', ' (', ')', ' /', ' a b 0 0', '\\777', '\n'))
  await fc.assert(
    fc.property(fc.array(part), (parts) => parseMounts(parts.join('')).every(({ path }) => path.startsWith('/'))),
    { seed: 1, numRuns: 1000 }
  )
})

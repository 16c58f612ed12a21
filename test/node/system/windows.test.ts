/** Tests the code that differs on Windows, with `process.platform` set to `win32`. */
import { multiaddr } from '@multiformats/multiaddr'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { leanHeap } from '../../../node/bin/lean-heap.ts'
import { parseHosts } from '../../../node/commands/ctl/endpoints.ts'
import { listenOptions } from '../../../node/http/listen.ts'
import { retryWhileInUse } from '../../../node/system/rename.ts'
import { socketAddress, socketPath } from '../../../node/system/unix-socket.ts'
import { multiaddrText } from '../../../src/config/schema/value-types.ts'

function runOn (platform: NodeJS.Platform): void {
  const spy = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  onTestFinished(() => spy.mockRestore())
}

describe('the address of a local socket', () => {
  it.for(
    [
      ['linux', '/srv/my peer/api-socket', '/unix/srv/my peer/api-socket', '/srv/my peer/api-socket'],
      ['win32', 'C:\\my peer\\api-socket', '/unix/C:/my peer/api-socket', '\\\\.\\pipe\\C:\\my peer\\api-socket'],
      ['win32', '\\\\nas\\peer\\api-socket', '/unix/nas/peer/api-socket', '\\\\.\\pipe\\nas\\peer\\api-socket']
    ] as const
  )('on %s, leads the server and the client to the same place for %s', async ([platform, file, address, path]) => {
    runOn(platform)
    expect([socketAddress(file), socketAddress(path)]).toEqual([address, address])
    // The server gets the address from the parsed configuration, where the path is percent-encoded.
    const parsed = multiaddr(`/unix/${encodeURIComponent(address.slice('/unix'.length))}`)
    for (const text of [parsed.toString(), multiaddrText(parsed)]) {
      expect(await listenOptions(text, 'key')).toEqual({ path })
    }
    expect(await parseHosts(address, false)).toEqual([{ protocol: 'http', socketPath: path }])
  })

  it('may have backslashes on Windows', () => {
    runOn('win32')
    expect(socketPath('/unix/C:\\peer/api-socket')).toBe(socketPath('/unix/C:/peer/api-socket'))
  })
})

describe('a rename that fails', () => {
  const failing = (code: string) =>
    vi.fn<() => Promise<string>>().mockRejectedValue(Object.assign(new Error(code), { code }))

  it.for(['EPERM', 'EACCES', 'EBUSY'])('with %s is retried on Windows until the file is free', async (code) => {
    runOn('win32')
    const attempt = failing(code)
    const renaming = retryWhileInUse(attempt)
    attempt.mockResolvedValue('renamed')
    expect(await renaming).toBe('renamed')
    expect(attempt).toHaveBeenCalledTimes(2)
  })

  it('reports the error if the file stays in use', async () => {
    runOn('win32')
    const attempt = failing('EPERM')
    await expect(retryWhileInUse(attempt, 2)).rejects.toMatchObject({ code: 'EPERM' })
    expect(attempt).toHaveBeenCalledTimes(2)
  })

  it.for([['win32', 'ENOENT'], ['linux', 'EPERM']] as const)(
    'on %s with %s is not retried',
    async ([platform, code]) => {
      runOn(platform)
      const attempt = failing(code)
      await expect(retryWhileInUse(attempt)).rejects.toMatchObject({ code })
      expect(attempt).toHaveBeenCalledOnce()
    }
  )
})

it('a peer does not call execve on Windows, where the call prints a warning', () => {
  runOn('win32')
  const execve = vi.spyOn(process, 'execve').mockImplementation(() => undefined as never)
  onTestFinished(() => execve.mockRestore())
  leanHeap()
  expect(execve).not.toHaveBeenCalled()
})

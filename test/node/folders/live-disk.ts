/** Lets a test act as another program that uses the files while a command reads them. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { onTestFinished, vi } from 'vitest'

export const systemError = (code: string): Error => Object.assign(new Error(code), { code })

/** Receives the number of the call for its path, starting at 1. It can throw to make that call fail. */
type Hook = (count: number) => void

const chunk = 262_144

export class LiveDisk {
  /** Called before a file is opened or a folder is listed, by its path. */
  readonly beforeOpen = new Map<string, Hook>()
  /** Called when the last bytes of a file have been read. A large file needs more than 256 KiB. */
  readonly duringRead = new Map<string, Hook>()
  readonly #counts = new Map<string, number>()

  constructor () {
    const [{ openSync, readSync, read }, { readdir }, paths] = [fs, fs.promises, new Map<number, string>()]
    const opening = (path: string): void => {
      this.#counts.set(path, this.opens(path) + 1)
      this.beforeOpen.get(path)?.(this.opens(path))
    }
    const ending = (file: number): void => {
      const path = paths.get(file) ?? ''
      paths.delete(file)
      this.duringRead.get(path)?.(this.opens(path))
    }
    const spies = [
      vi.spyOn(fs, 'openSync').mockImplementation((path, flags, mode) => {
        if (flags === 'r') opening(String(path))
        const file = openSync(path, flags, mode)
        paths.set(file, flags === 'r' ? String(path) : '')
        return file
      }),
      vi.spyOn(fs, 'readSync').mockImplementation((file, buffer, ...rest) => {
        const length = readSync(file, buffer, ...rest)
        if (fs.fstatSync(file).size <= chunk) ending(file)
        return length
      }),
      vi.spyOn(fs, 'read').mockImplementation((file: number, ...rest: unknown[]) => {
        const callback = rest.pop() as (...result: unknown[]) => void
        Reflect.apply(read, fs, [file, ...rest, (error: Error | null, length: number, buffer: unknown) => {
          try {
            if (length < chunk) ending(file)
          } catch (failure) {
            return callback(failure)
          }
          callback(error, length, buffer)
        }])
      }),
      vi.spyOn(fs.promises, 'readdir').mockImplementation(async (path, options) => {
        opening(String(path))
        return await readdir(path, options)
      })
    ]
    syncBuiltinESMExports()
    onTestFinished(() => {
      for (const spy of spies) spy.mockRestore()
      syncBuiltinESMExports()
    })
  }

  /** Returns how often a path has been opened since the last `reset`. */
  opens (path: string): number {
    return this.#counts.get(path) ?? 0
  }

  /** Makes a file or folder unreadable. Its mode would not stop root. */
  deny (path: string): void {
    this.beforeOpen.set(path, () => {
      throw systemError('EACCES')
    })
  }

  reset (): void {
    for (const map of [this.beforeOpen, this.duringRead, this.#counts]) map.clear()
  }
}

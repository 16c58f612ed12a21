/** Writes what a CID leads to below a path on disk. */
import { randomBytes } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { lstat, mkdir, rename, rm, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { RemoteNode } from '../../../src/api/client/content.ts'
import { nodeOf } from '../../../src/api/client/content.ts'
import type { JsonClient } from '../../../src/api/client/json-client.ts'
import { abortWith } from '../../../src/signals.ts'
import { UsageError } from './command.ts'

const concurrentFiles = 8

/** Runs tasks, a few at a time; the first failure ends the rest. */
class Tasks {
  readonly #limit: number
  readonly #running = new Set<Promise<void>>()
  readonly #failed = new AbortController()
  /** For the tasks: fires with the first failure, too. */
  readonly signal = this.#failed.signal

  constructor (limit: number, signal: AbortSignal) {
    this.#limit = limit
    abortWith(this.#failed, signal)
  }

  /** Returns once there was room for it. */
  async run (task: () => Promise<void>): Promise<void> {
    while (this.#running.size >= this.#limit) await Promise.race(this.#running)
    this.signal.throwIfAborted()
    const running: Promise<void> = task().catch((error: unknown) => {
      this.#failed.abort(error)
    }).finally(() => {
      this.#running.delete(running)
    })
    this.#running.add(running)
  }

  /**
   * Waits for `work` and all tasks that it began, also after a failure, so that unfinished files can be removed. Throws
   * the first failure.
   */
  async all (work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      this.#failed.abort(error)
    })
    await Promise.all(this.#running)
    this.signal.throwIfAborted()
  }
}

/** Makes it under another name first, so that whatever has the final name is complete. */
async function place (path: string, make: (partial: string) => Promise<void>): Promise<void> {
  const partial = join(dirname(path), `.${randomBytes(6).toString('hex')}.partial`)
  try {
    await make(partial)
    await rename(partial, path)
  } catch (error) {
    await rm(partial, { force: true })
    throw error
  }
}

/** Makes a real folder. A link in its place would lead the files elsewhere. */
async function makeFolder (path: string): Promise<void> {
  try {
    await mkdir(path)
  } catch (error) {
    if (!(await lstat(path)).isDirectory()) throw error
  }
}

/** Downloads a file or tree to `path`. Links are made last, so that nothing is written through them. */
export async function download (client: JsonClient, target: string, path: string, given: AbortSignal): Promise<void> {
  const tasks = new Tasks(concurrentFiles, given)
  const { signal } = tasks
  const links: Array<readonly [target: string, path: string]> = []
  const nodeAt = async (remote: string): Promise<RemoteNode> => await nodeOf(await client.content(remote, { signal }))

  const write = async (
    node: RemoteNode,
    to: string,
    run: (task: () => Promise<void>) => Promise<void>
  ): Promise<void> => {
    if (node.kind === 'symlink') {
      links.push([node.target, to])
      return
    }
    if (node.kind === 'file') {
      await place(to, async (partial) => {
        await pipeline(node.content, createWriteStream(partial), { signal })
      })
      return
    }
    await makeFolder(to)
    for await (const entry of node.entries) {
      const child = join(to, entry.name)
      if (entry.type === 'directory') await write(await nodeAt(`/ipfs/${entry.cid}`), child, run)
      // A peer that could not read a folder in time reports it as a file. The files in it run within this task. As
      // tasks of their own they could wait for room that only this one can free.
      else {
        await run(async () => {
          await write(await nodeAt(`/ipfs/${entry.cid}`), child, async (task) => {
            await task()
          })
        })
      }
    }
  }
  const root = await nodeAt(target)
  if (await lstat(path).then((found) => found.isDirectory(), () => false) && root.kind !== 'directory') {
    throw new UsageError(`error : ${path} is a directory`)
  }
  await tasks.all(async () => {
    await write(root, path, async (task) => {
      await tasks.run(task)
    })
  })
  for (const [link, at] of links) {
    await place(at, async (partial) => {
      await symlink(link, partial)
    })
  }
}

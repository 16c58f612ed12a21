/** The state of a simulated process: running, paused (frozen without losing anything) or dead. */
export class ProcessState {
  readonly #death = Promise.withResolvers<void>()
  #dead = false
  #paused: PromiseWithResolvers<void> | undefined

  get isDead (): boolean {
    return this.#dead
  }
  /** Resolves when the process is killed. */
  get died (): Promise<void> {
    return this.#death.promise
  }
  get isPaused (): boolean {
    return this.#paused !== undefined
  }

  pause (): void {
    this.#paused ??= Promise.withResolvers<void>()
  }

  resume (): void {
    this.#paused?.resolve()
    this.#paused = undefined
  }

  kill (): void {
    this.#dead = true
    this.#death.resolve()
    this.resume()
  }

  /** Waits until the process is not paused. Throws if it is dead, so that leftover tasks stop. */
  async pass (): Promise<void> {
    while (this.#paused !== undefined) await this.#paused.promise
    this.check()
  }

  check (): void {
    if (this.#dead) throw new Error('this process is dead')
  }
}

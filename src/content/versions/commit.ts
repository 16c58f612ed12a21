/** Repeats a change of a name while other clients change the name first. */
import { HeadsChangedError } from './names.ts'

const maxAttempts = 10

/**
 * Calls `attempt` with the state of a name, until it does not fail with HeadsChangedError. `readAgain` returns the state
 * for the next attempt. There is no backoff, because each failure means that another client has succeeded.
 */
export async function commitChange<State, Result> (
  first: State,
  attempt: (state: State, number: number) => Promise<Result>,
  readAgain: (error: HeadsChangedError, earlier: State) => Promise<State> | State
): Promise<Result> {
  for (let [state, number] = [first, 1];; number++) {
    try {
      return await attempt(state, number)
    } catch (error) {
      if (!(error instanceof HeadsChangedError) || number === maxAttempts) throw error
      state = await readAgain(error, state)
    }
  }
}

/** Asks before a link opens hidden files. */
import { errorText } from '../../../../src/base/component.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { capitalized } from '../../format.ts'
import { confirm } from '../../ui/index.ts'

/** Runs `share`, and repeats it with `allowHidden` if the user accepts the hidden files. Otherwise returns undefined. */
export async function unlessHidden<T> (share: (allowHidden?: true) => Promise<T>): Promise<T | undefined> {
  try {
    return await share()
  } catch (error) {
    if (errorCodeOf(error) !== 'hidden_file') throw error
    const text = `${capitalized(errorText(error))}.`
    const question = { title: 'Share hidden files too?', text, action: 'Share them too', danger: true }
    return await confirm(question) ? await share(true) : undefined
  }
}

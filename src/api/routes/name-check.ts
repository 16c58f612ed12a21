/** The route that applies the rules for encrypted names to an upload before its content is sent. */
import { headsOf } from '../../content/versions/history.ts'
import type { Names } from '../../content/versions/names.ts'
import { checkRecipients } from '../../content/versions/recipients.ts'
import { parseName } from '../../content/versions/syntax.ts'
import { namesApi } from '../definitions/names.ts'
import { forbidden } from '../errors.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

export const nameCheckRoute = (namesOf: (context: RouteContext) => Names): RestRoute =>
  handle(namesApi.nameCheck, async ({ request: { signal }, grant }, input, names) => {
    const name = parseName(input.name)
    // The token may lack the scope `read`, so it learns nothing about names that it cannot publish to.
    if (!name.startsWith(grant?.namePrefix?.normalize() ?? '')) throw forbidden('this token does not allow that name')
    checkRecipients(name, headsOf(await names.get(name, { signal })), {
      kind: input.upload ?? 'folder',
      recipientsHash: input['recipients-hash'],
      changeRecipients: input['change-recipients'],
      nameKey: input['name-key'],
      replacesNameKey: input['replaces-name-key'],
      share: input.share,
      requiresEncryption: grant?.requiresEncryption
    })
  }, namesOf)

/** The REST routes that show, enable and disable the join page. */
import { joinPageApi } from '../../src/api/definitions/join-page.ts'
import { ApiError } from '../../src/api/errors.ts'
import { handle } from '../../src/api/routes/handle.ts'
import type { RestRoute } from '../../src/api/routes/route.ts'
import type { Config } from '../../src/config/config.ts'
import { withSection } from '../../src/config/document.ts'
import { freePort } from '../folder/ports.ts'
import type { ConfigFile } from '../settings/config-file.ts'
import type { JoinPage } from './join-page.ts'
import { joinPageKey, whyNoBrowsers } from './join-page.ts'

const defaultPort = 9099

export function joinPageRoutes (page: JoinPage, file: ConfigFile, config: () => Config): readonly RestRoute[] {
  const save = async (addresses: readonly string[] | undefined): Promise<void> => {
    await file.edit(
      [joinPageKey],
      (document) => withSection(document, ['cluster'], { join_page_multiaddress: addresses })
    )
  }
  return [
    handle(joinPageApi.joinPage, () => page.state()),
    handle(joinPageApi.joinPageEnable, async () => {
      const reason = whyNoBrowsers(config())
      if (reason !== undefined) throw new ApiError(409, reason)
      if (config().cluster.joinPageMultiaddress.length === 0) {
        await save([`/ip4/0.0.0.0/tcp/${await freePort(defaultPort)}`])
      }
      await page.update()
      return page.state()
    }),
    handle(joinPageApi.joinPageDisable, async () => {
      await save(undefined)
      await page.update()
      return page.state()
    })
  ]
}

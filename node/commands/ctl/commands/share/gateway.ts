/** Turns the gateway on and off for `share`. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { gatewayAudience, gatewayContent } from '../../../../../src/api/client/sharing/share-links.ts'
import { gatewayApi } from '../../../../../src/api/definitions/gateway.ts'
import type { SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { usersPrefix } from '../../../../../src/content/versions/syntax.ts'
import { usesUploadToken } from '../../../../client/upload-token.ts'
import type { CtlContext } from '../../command.ts'
import { UsageError } from '../../command.ts'
import { askToConfirm, hasTerminal } from '../../lists/lists.ts'
import { infoOf, printNotes } from './targets.ts'

function gatewayCalls ({ client, signal }: CtlContext, { private_links }: SharingInfo) {
  if (private_links === true) return clientOf(gatewayApi, client, { signal })
  throw new UsageError(
    'this machine runs an older pinswarm, so its gateway is set only in service.json: add or remove "gateway": { "listen_multiaddress": "/ip4/0.0.0.0/tcp/8090" }, and restart it'
  )
}

/**
 * Prints what the gateway will expose, asks for confirmation unless `isConfirmed` is set, and turns the gateway on.
 * Returns the new settings.
 */
export async function enableGateway (
  context: CtlContext,
  info: SharingInfo,
  isConfirmed: boolean
): Promise<SharingInfo> {
  const calls = gatewayCalls(context, info)
  if (await usesUploadToken(context, usersPrefix)) {
    throw new UsageError('nothing was shared, because this server has no gateway. Ask its operator to turn one on')
  }
  const state = await calls.gateway()
  if (state.enabled) return info
  const { summary, titles } = gatewayContent(state)
  printNotes(context, [gatewayAudience(state), summary, ...titles.map((title) => `  ${title}`)])
  if (!isConfirmed) {
    const isAccepted = hasTerminal()
      && await askToConfirm('Turn on the gateway?', context)
    if (!isAccepted) {
      throw new UsageError(
        'nothing was shared, because the gateway is off. To turn it on, add --gateway on. To use the gateway of another server instead, set gateway.url in service.json to its address'
      )
    }
  }
  await calls.gatewayEnable()
  printNotes(context, [`The gateway is on. To turn it off, run: ${context.program} share --gateway off`])
  return await infoOf(context)
}

export async function disableGateway (context: CtlContext, info: SharingInfo): Promise<void> {
  await gatewayCalls(context, info).gatewayDisable()
  printNotes(context, ['The gateway of this machine is off. Its links work again when you turn it on.'])
}

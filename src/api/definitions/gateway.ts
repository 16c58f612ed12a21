/** The routes that turn a server's gateway on and off. */
import type { Infer } from '../../base/encoding/json-codec.ts'
import { boolean, cid, integer, listOf, object, optional, text } from '../../base/encoding/json-codec.ts'
import { define, route } from './definition.ts'

const response = object({
  enabled: boolean.about('the gateway is listening'),
  problem: optional(text).about('why it is not, although it is configured'),
  hosts: listOf(object({ host: text, is_private: boolean.about('it is reachable only in a local network') }))
    .about('the hosts under which other devices reach the gateway, or would reach it'),
  serves_all: boolean.about('it also serves pins that are not shared'),
  pins: listOf(object({ cid, name: text })).about('up to 100 of the shared pins'),
  pin_count: integer.about('the number of shared pins'),
  link_count: integer.about('the number of private links that have not expired')
})
export type GatewayState = Infer<typeof response>

const failures = { 409: 'the setting is read-only, or cannot be applied' }

export const gatewayApi = define({
  gateway: route('GET', '/sharing/gateway', ['read'], { response }).about({
    summary: 'Get who can reach the gateway and what it serves, also before it is turned on',
    returns: 'the state of the gateway'
  }),
  gatewayEnable: route('POST', '/sharing/gateway', ['admin'], { needs: 'admin' }).about({
    summary: 'Turn on the gateway on all IPv4 addresses, and save this in service.json',
    returns: 'the gateway is listening',
    failures
  }),
  gatewayDisable: route('DELETE', '/sharing/gateway', ['admin'], { needs: 'admin' }).about({
    summary: 'Turn off the gateway, and save this in service.json',
    returns: 'the gateway is off',
    failures
  })
})

/** Lets a simulated server behave like a Go peer or an earlier release, which know no withdrawals. */
import { RpcError } from '../../../../src/base/errors.ts'
import { decodePingValue, encodePingValue } from '../../../../src/network/monitor/ping-value.ts'
import type { Member } from './actions.ts'

/** It must be called before the members start. */
export function makeOlder (older: Member, members: readonly Member[]): void {
  for (const member of members) {
    const { onCreated } = member.ipfs
    member.ipfs.onCreated = (peer) => {
      onCreated(peer)
      const { rpc, monitor, withdrawals, freshness } = peer.context
      const [call, publish, is] = [rpc.call.bind(rpc), monitor.publish.bind(monitor), freshness.is.bind(freshness)]
      rpc.call = async (to, method, ...args) => {
        const isKnown = !method.startsWith('Withdrawals.') || (member !== older && !to.equals(older.id))
        if (isKnown) return await call(to, method, ...args)
        throw new RpcError('unknown method', 'server', { errorCode: 'unknown_method' })
      }
      if (member !== older) return
      withdrawals.withdraw = async () => {}
      freshness.is = (state) => state !== 'olderAway' && is(state)
      monitor.publish = async (metric, ...args) => {
        const value = metric.name === 'ping' && encodePingValue({ ...decodePingValue(metric.value), traits: [] })
        await publish({ ...metric, value: value || metric.value }, ...args)
      }
    }
  }
}

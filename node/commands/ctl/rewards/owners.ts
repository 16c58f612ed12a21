/** `ipfs-cluster-ctl rewards status | admit | vouch | audit`. */
import { rewardsCalls } from '../../../../src/api/client/rewards-calls.ts'
import { auditText } from '../../../../src/rewards/views.ts'
import { command, text, UsageError } from '../command.ts'
import { parsePeer } from '../ids.ts'
import { communityText, peerText, standingText } from './format.ts'

const peerOf = (given = ''): string => parsePeer(given, 'parsing peer ID')

export const status = command({
  usage: '[peer ID]',
  description:
    'Shows what storage earns, what lowers it, and what a peer has earned. At the payer it lists the owners.',
  examples: [
    ['rewards status', 'this peer; `rewards` alone does the same'],
    ['rewards status --epoch last', 'every audit of last night']
  ],
  flags: { epoch: text('number|last', 'list every audit of this epoch') },
  run: async ({ client, args: [given], flags, out, signal }) => {
    const calls = rewardsCalls(client, { signal })
    const overview = await calls.overview()
    const id = peerOf(given ?? overview.self)
    const peer = overview.owners.some((owner) => owner.peer === id) ? await calls.peer(id, flags.epoch) : null
    const hasCommunity = given === undefined && (peer === null || id === overview.payer)
    await out.value(
      { ...overview, peer },
      () =>
        standingText(overview, id) + (peer === null ? '' : peerText(peer, flags.epoch !== ''))
        + (hasCommunity ? communityText(overview) : '')
    )
  }
})

export const admit = command({
  usage: '<peer ID>',
  description: 'At the payer: pays a peer from the next epoch on. `rewards` lists those who wait.',
  examples: [
    ['rewards admit 12D3KooW…', 'at the address that it has claimed'],
    ['rewards admit --pay-to eth:0x… 12D3KooW…', 'a Go peer']
  ],
  flags: { payTo: text('scheme:address', 'where to pay a peer that has sent no claim') },
  run: async ({ client, args, flags, out, signal }) => {
    const admitted = await rewardsCalls(client, { signal }).admit(peerOf(args[0]), flags.payTo)
    await out.value(
      admitted,
      ({ peer, operator, fromEpoch }) => `${peer} is paid at ${operator} from epoch ${fromEpoch}.\n`
    )
  }
})

export const vouch = command({
  usage: '<peer ID>',
  description: 'Says that another peer is yours, too. Without it nobody else is admitted under your payout address.',
  examples: [['rewards vouch 12D3KooW…', 'at your first peer, for your second']],
  run: async ({ client, args, out, signal }) => {
    await out.value(
      await rewardsCalls(client, { signal }).vouch(peerOf(args[0])),
      ({ peer, operator }) => `The payer can now admit ${peer} for ${operator}.\n`
    )
  }
})

export const audit = command({
  usage: '[peer ID]',
  description: 'Asks a peer one question now. It has no effect on pay. The exit code is 1 unless the peer passes.',
  examples: [['rewards audit', 'have this peer audited'], ['rewards audit 12D3KooW…', 'at the payer or an auditor']],
  run: async ({ client, args, out, signal }) => {
    const calls = rewardsCalls(client, { signal })
    const done = await calls.audit(peerOf(args[0] ?? (await calls.overview()).self))
    await out.value(done, () => `${auditText(done)}\n`)
    if (done.verdict !== 'pass') throw new UsageError('the peer has not passed')
  }
})

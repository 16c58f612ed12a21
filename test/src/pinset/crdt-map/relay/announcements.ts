/** Builds signed head announcements. */
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import { signedBytes } from '../../../../../src/network/transport/signed-message.ts'
import { type Announcement, announcementOf } from '../../../../../src/pinset/crdt-map/relay/announcement.ts'
import { encodeBroadcast } from '../../../../../src/pinset/crdt/broadcast.ts'

export async function signedAnnouncement (
  key: PrivateKey,
  topic: string,
  heads: readonly CID[] = [CID.parse('bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi')]
): Promise<Announcement> {
  const message = { from: peerIdFromPrivateKey(key), topic, data: encodeBroadcast(heads) }
  const signature = await key.sign(signedBytes(message, 1n))
  const announcement = announcementOf({ ...message, signed: { sequenceNumber: 1n, signature, key: key.publicKey } })
  if (announcement === undefined) throw new Error('the announcement is too large')
  return announcement
}

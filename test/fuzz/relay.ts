/** Fuzz target for the signed head announcements that peers pass on. */
import { decodeAnnouncement } from '../../src/crdt-map/relay/announcement.ts'
import { signedAnnouncement } from '../crdt-map/relay/announcements.ts'
import { keyNamed } from '../rewards/values.ts'
import type { Decoder } from './decoder.ts'

export const relayDecoders: readonly Decoder[] = [{
  name: 'head-announcement',
  errors: ['DecodeError'],
  seeds: async () => [(await signedAnnouncement(await keyNamed('writer'), 'topic')).bytes],
  decode: decodeAnnouncement
}]

/**
 * The `pinswarm/web` entry point, which runs a cluster peer in a browser tab.
 *
 * @module pinswarm/web
 */
export { createWebPeer } from './create-web-peer.ts'
export {
  LeaderGoneError,
  LeftError,
  NotJoinedError,
  OtherClusterError,
  SecretNeededError,
  SleepingTabError,
  UnsupportedPageError,
  WebRtcDirectUnsupportedError
} from './errors.ts'
export { RevokedError } from '../src/api/peer/peer-api.ts'
export { joinedBefore } from './profile/select-profile.ts'
export { decodeJoinLink, encodeJoinFragment, InvalidJoinLinkError } from '../src/network/join/join-link.ts'
export { InvitationError } from '../src/network/join/welcome.ts'
export { ApiError, ClusterClient, HeadsChangedError, readEntries } from '../src/api/client.ts'
export type { InvitationKey, JoinLink, JoinRole } from '../src/network/join/join-link.ts'
export type * from '../src/api/peer/public-types.ts'
export type * from '../src/api/client/name-client/public-types.ts'
export type { OnUpload } from '../src/api/client.ts'
export type { WebPeer, WebPeerEvents, WebPeerOptions, WebPeerRole } from './web-peer.ts'
export type { AddedHere } from './ipfs/local-only.ts'

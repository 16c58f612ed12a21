import { expect, test } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { plainCid } from '../../../../src/base/encoding/content-name.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import { openOfflineCrdtState } from '../../../../src/pinset/consensus/crdt/offline.ts'
import { pinView } from '../../../../src/pinset/reader/pin-view.ts'
import { collect } from '../../../contract/values.ts'
import { PinMap } from '../crdt-map/pin-map.ts'

/**
 * Version 0.2.0 accepted some malformed CIDs and peer IDs. `typed` is such a malformed input, which 0.2.0 saved
 * unchanged in the pin's cached JSON. `stored` is the valid value that 0.2.0 decoded from the input.
 */
const cid = {
  typed: 'QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbd…',
  stored: 'QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPZH1'
}
const peer = {
  typed: '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5…A',
  stored: '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJPh1A'
}

test('a pin saved by 0.2.0 with a malformed CID or origin is listed with valid values and can be removed', async () => {
  const store = new MemoryStore()
  const logger = silentLogger.forComponent('crdt')
  const old = new PinMap(
    { store, logger },
    {
      view: {
        ...pinView,
        version: 1,
        part: (pin) => {
          const { tag, bytes } = pinView.part(pin)
          const line = new TextDecoder().decode(bytes).replace(cid.stored, cid.typed).replace(peer.stored, peer.typed)
          return { tag, bytes: new TextEncoder().encode(line) }
        }
      }
    }
  )
  await old.open()
  const pin = pinFromJson({ cid: cid.stored, origins: [`/p2p/${peer.stored}`] })
  await old.commit(() => [{ type: 'put', key: cidKey(pin.cid), value: encodePin(pin) }])
  expect((await collect(old.pinset.listed())).flat()).toMatchObject([{ cid: cid.typed }])

  const { pinset } = await openOfflineCrdtState({ store })
  const listed = (await collect(pinset.listed())).flat()
  expect(listed).toMatchObject([{ cid: cid.stored, origins: [`/p2p/${peer.stored}`] }])

  const upgraded = new PinMap({ store, logger })
  await upgraded.open()
  await upgraded.commit(() => listed.map((line) => ({ type: 'delete', key: cidKey(plainCid(line.cid)) })))
  expect(await collect(upgraded.pinset.listed())).toEqual([])
})

/** The page that shows a dag-cbor or dag-json block as JSON. */
import * as dagJson from '@ipld/dag-json'
import { escapeHtml } from '../../../base/encoding/html.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { decodeIpld } from '../target.ts'
import { link, page } from './layout.ts'

export const blockPage = (block: Block): string =>
  page(
    block.cid.toString(),
    `<header><h1>${block.cid.toString()}</h1><p class="actions">${
      link('?format=raw', 'Download the block')
    }</p></header>
<pre>${escapeHtml(dagJson.stringify(decodeIpld(block)))}</pre>`
  )

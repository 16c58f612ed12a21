/** Shows a link, with a QR code for phones and a button that copies it. */
import type { ComponentChildren, JSX } from 'preact'
import { isLoopbackUrl } from '../../../../src/api/client/url-reach.ts'
import { CopyButton } from '../../ui/index.ts'
import { QrCode } from '../invite/qr-code.tsx'
import '../../styles/share.css'

export function LinkCard (
  { url, children }: { readonly url: string, readonly children?: ComponentChildren }
): JSX.Element {
  return (
    <div class="share-card">
      {url.startsWith('http') && !isLoopbackUrl(url) && <QrCode text={url} label="The link as a QR code" />}
      <div class="share-card-text">
        <a class="mono" href={url} target="_blank" rel="noreferrer">{url}</a>
        <div class="share-row">
          <CopyButton text={url} label="Copy link" caption="Copy link" />
          {children}
        </div>
      </div>
    </div>
  )
}

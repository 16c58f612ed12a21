/** Draws a link as a QR code. */
import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import encodeQR from 'qr'

/**
 * Returns the QR code matrix, or undefined if the text is too long. A link with many trusted peers can exceed the
 * limit.
 */
function rowsOf (text: string): boolean[][] | undefined {
  try {
    return encodeQR(text, 'raw', { ecc: 'low', border: 4 })
  } catch {
    return undefined
  }
}

export function QrCode ({ text, label }: { readonly text: string, readonly label: string }): JSX.Element {
  const rows = useMemo(() => rowsOf(text), [text])
  if (rows === undefined) return <p class="muted">This link is too long for a QR code.</p>
  const path = rows.map((row, y) => row.map((dark, x) => dark ? `M${x} ${y}h1v1h-1z` : '').join('')).join('')
  return (
    <svg
      class="qr"
      viewBox={`0 0 ${rows.length} ${rows.length}`}
      role="img"
      aria-label={label}
      shape-rendering="crispEdges"
    >
      <rect width={rows.length} height={rows.length} fill="#fff" />
      <path d={path} fill="#000" />
    </svg>
  )
}

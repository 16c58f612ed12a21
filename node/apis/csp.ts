/**
 * The Content-Security-Policy of the dashboard. Allows only its own scripts, plus WebAssembly for cryptography.
 * Connections and media are unrestricted, because users choose which APIs and peers to connect to.
 */
import type { Plugin } from 'vite'

export const pagePolicy = [
  "default-src 'none'",
  "script-src 'self' 'wasm-unsafe-eval'",
  "style-src 'self'",
  'img-src http: https: data: blob:',
  'media-src http: https: blob:',
  // Frames show PDFs. A PDF in a blob inherits this policy, and some viewers count as a plugin.
  'frame-src http: https: blob:',
  'object-src blob:',
  "font-src 'self'",
  "worker-src 'self'",
  "manifest-src 'self'",
  'connect-src http: https: ws: wss:',
  "base-uri 'none'",
  "form-action 'self'"
].join('; ')

/**
 * Creates a Vite plugin that embeds the Content-Security-Policy in the HTML. The dashboard displays untrusted content,
 * and a third-party web server that hosts it may not send the policy as a header.
 */
export const policyInPage = (): Plugin => ({
  name: 'page-policy',
  apply: 'build',
  transformIndexHtml: () => [{
    tag: 'meta',
    attrs: { 'http-equiv': 'Content-Security-Policy', content: pagePolicy },
    injectTo: 'head-prepend'
  }]
})

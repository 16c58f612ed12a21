/**
 * The Content-Security-Policy of the dashboard. Only its own scripts run, and WebAssembly, which its cryptography
 * needs. It may connect anywhere, because users choose the peers' APIs and members.
 */
import type { Plugin } from 'vite'

export const pagePolicy = [
  "default-src 'none'",
  "script-src 'self' 'wasm-unsafe-eval'",
  "style-src 'self'",
  "img-src 'self' data: blob:",
  "media-src 'self' blob:",
  "font-src 'self'",
  "worker-src 'self'",
  "manifest-src 'self'",
  'connect-src http: https: ws: wss:',
  "base-uri 'none'",
  "form-action 'self'"
].join('; ')

/**
 * Writes the policy into the page, because the page also shows content of others, and a web server that serves the
 * files may not send the policy.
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

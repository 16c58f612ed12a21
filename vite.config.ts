import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vite'
import { policyInPage } from './node/apis/csp.ts'
import { browserPlugins } from './node/build/browser-plugins.ts'

// Builds the dashboard as static files that work from any path: /webui of a peer, a web server, or IPFS.
export default defineConfig({
  root: fileURLToPath(new URL('web/dashboard', import.meta.url)),
  base: './',
  plugins: [...browserPlugins(), policyInPage()],
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  build: {
    outDir: fileURLToPath(new URL('dist/webui', import.meta.url)),
    emptyOutDir: true,
    target: 'es2024',
    assetsInlineLimit: 0,
    // Views that load on demand share their styles with the others.
    cssCodeSplit: false,
    // The first page loads one script, and the other views share one. Many small ones compress worse, and need more
    // round trips.
    rolldownOptions: {
      output: {
        codeSplitting: {
          groups: [
            { name: 'start', tags: ['$initial'] },
            // The peer uses these modules too, and must not wait for the views.
            {
              name: 'shared',
              test:
                /(?:src[\\/](?:api[\\/]http[\\/](?:media-types|range)|base[\\/]async[\\/]semaphore)|web[\\/]media[\\/][\w-]+)\.ts$/
            },
            { name: 'views', test: /views[\\/](?:pin|name|add[\\/]add|settings|invite)\.tsx$/ }
          ]
        }
      }
    },
    chunkSizeWarningLimit: 1500
  },
  worker: { format: 'es' }
})

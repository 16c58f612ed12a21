import { playwright } from '@vitest/browser-playwright'
import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { chromiumOptions, firefoxOptions } from './test/launch-options.ts'

const runtimeOnly = [
  'test/node/**',
  'test/web/**',
  'test/interop/**',
  'test/network/**',
  'test/e2e/**',
  'test/bench/**',
  'test/chaos/processes/**',
  'test/examples/**',
  '**/node_modules/**'
]

/**
 * Tests that do not depend on the platform, such as simulated clusters and codecs. They take two thirds of the core's
 * test time, so they run in Chromium only with ALL_IN_CHROMIUM=1. Tests with real tabs are in test/e2e.
 */
const portable = process.env['ALL_IN_CHROMIUM'] === '1' ? [] : [
  'allocator/**',
  'config/**',
  'crdt/**',
  'monitor/**',
  'observations/**',
  'pin/**',
  'public-api/**',
  'rpc/**',
  'sharing/**',
  'api/{embedded-proxy,openapi,pinsvc,pinsvc-paging,proxy,query,rest-api,vectors}.test.ts',
  'api/auth/**',
  'chaos/**',
  'cluster/**',
  'consensus/**',
  'raft/**',
  'records/**',
  'replication/**',
  'encoding/parse-address.test.ts',
  'encoding/msgpack/**',
  'ipfs/kubo/{http,responses}.test.ts',
  'replica/**',
  'pinset/**',
  'exchange/**',
  'tracker/**',
  'adder/shards.test.ts',
  'api/multipart.test.ts',
  'history/**',
  'ipfs/dag/**',
  'api/openapi-requests.test.ts',
  'input/pin-list-{random,shapes}.test.ts',
  'transport/libp2p/{stream,patches/yamux-window}.test.ts',
  'transport/{memory,stream-scheduler}.test.ts'
].map((files) => `test/${files}`)

/** The tests that run in Firefox too. ALL_IN_FIREFOX=1 selects all of test/web. */
const inFirefox = [
  process.env['ALL_IN_FIREFOX'] === '1' ? 'test/web/**/*.test.{ts,tsx}' : 'test/web/{helia,idb-*,webrtc-direct}.test.ts'
]

/** Tests that use `vi.mock`. They need isolation, because a module that another test file has loaded is not mocked. */
const withModuleMocks = ['test/node/commands/ctl/get.test.ts']

/** Timeouts only end tests that hang. They are long, because several test files share two cores and one disk. */
const waitTimeout = 60_000
const stepTimeout = 300_000
const common = {
  setupFiles: ['test/setup.ts'],
  provide: { waitTimeout },
  expect: { poll: { timeout: waitTimeout } },
  testTimeout: stepTimeout,
  hookTimeout: stepTimeout
}

export default defineConfig({
  test: {
    // Tests mostly wait for peers. On two cores, the default would run only one file at a time.
    maxWorkers: Math.max(3, availableParallelism()),
    projects: [
      // Modules hold no state, so test files can share them. That saves at least half a second per file.
      {
        test: {
          ...common,
          name: 'core in node',
          isolate: false,
          include: ['test/**/*.test.ts'],
          exclude: runtimeOnly
        }
      },
      {
        test: {
          ...common,
          name: 'node',
          isolate: false,
          include: ['test/node/**/*.test.ts', 'test/interop/**/*.test.ts'],
          exclude: withModuleMocks
        }
      },
      {
        test: {
          ...common,
          name: 'e2e',
          include: ['test/e2e/**/*.test.ts', 'test/chaos/processes/**/*.test.ts', ...withModuleMocks]
        }
      },
      {
        // These tests mostly wait for default timers, so all of them run at once, after the other projects.
        test: {
          ...common,
          name: 'network',
          include: [
            `test/network/${process.env['NETWORK_SUITE']?.concat('/') ?? ''}*.test.ts`
          ],
          sequence: { groupOrder: 1 },
          maxWorkers: 32,
          maxConcurrency: 32,
          testTimeout: (15 + Number(process.env['NETWORK_SOAK_MINUTES'] ?? 0)) * 60_000
        }
      },
      {
        // Discover all dependencies before the first test. A dependency found later would reload the page during a
        // test.
        optimizeDeps: {
          entries: [
            'src/**/*.ts',
            'web/**/*.{ts,tsx}',
            'test/**/*.test.ts',
            'test/web/**/*.{ts,tsx}',
            ...runtimeOnly.map((pattern) => `!${pattern}`)
          ]
        },
        test: {
          ...common,
          name: 'browsers',
          isolate: false,
          include: ['test/**/*.test.ts', 'test/web/**/*.test.{ts,tsx}'],
          exclude: [...runtimeOnly.filter((pattern) => pattern !== 'test/web/**'), ...portable],
          browser: {
            enabled: true,
            headless: true,
            connectTimeout: stepTimeout,
            screenshotFailures: false,
            provider: playwright({ launchOptions: chromiumOptions }),
            instances: [
              { browser: 'chromium', name: 'core in chromium' },
              ...firefoxOptions === undefined
                ? []
                : [{
                  browser: 'firefox' as const,
                  name: 'web in firefox',
                  provider: playwright({ launchOptions: firefoxOptions }),
                  include: inFirefox
                }]
            ]
          }
        }
      }
    ]
  }
})

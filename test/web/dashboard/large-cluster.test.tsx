/** Tests that the views of a large cluster stay short, and do not query every member. */
import { type ComponentChild, type JSX, render } from 'preact'
import { expect, it, onTestFinished, vi } from 'vitest'
import { membersOf } from '../../../web/dashboard/session/members.ts'
import { valueOf } from '../../../web/dashboard/ui/index.ts'
import { OverviewView } from '../../../web/dashboard/views/overview.tsx'
import { useHealth } from '../../../web/dashboard/views/overview/use-health.ts'
import { usePinDetails } from '../../../web/dashboard/views/pin/details.ts'
import { PinHolders } from '../../../web/dashboard/views/pin/holders.tsx'
import { testCid } from '../../contract/values.ts'
import { LargeCluster, largeClusterRoutes } from '../../src/api/large-cluster.ts'
import { TestSession } from './session.ts'

function draw (View: (props: { readonly session: TestSession }) => ComponentChild, cluster: LargeCluster) {
  const session = new TestSession(cluster, { routes: largeClusterRoutes })
  const paths: string[] = []
  session.onRequest = ({ url }) => void paths.push(new URL(url).pathname)
  const root = document.body.appendChild(document.createElement('div'))
  render(<View session={session} />, root)
  onTestFinished(() => {
    render(null, root)
    root.remove()
  })
  const texts = (selector: string): readonly string[] =>
    Array.from(root.querySelectorAll(selector), ({ textContent }) => textContent)
  const click = (text: string): void =>
    [...root.querySelectorAll('button')].find(({ textContent }) => textContent === text)?.click()
  return { session, root, paths, texts, click }
}

const until = async (check: () => void): Promise<void> => await vi.waitFor(check, { timeout: 15_000 })

it('shows the machines that need attention, and finds the others', async () => {
  const cluster = new LargeCluster()
  const { session, root, paths, texts, click } = draw(
    ({ session }) => <OverviewView session={session} health={useHealth(session)} showsDetails />,
    cluster
  )
  const cards = (): readonly string[] => texts('.machine h3')
  await until(() => expect(cards().slice(0, 5)).toEqual(['home-150', 'home-300', 'home-301', 'home-400', 'home-600']))
  expect(cards()).toHaveLength(12)
  expect(texts('.chip').slice(0, 3)).toEqual(['105 need attention', '1,895 online', '100 offline'])
  expect(texts('.tasks h3')).toHaveLength(5)
  click('1 draining')
  await until(() => expect(cards()).toEqual(['home-500']))
  for (const [value, found] of [['HOME-1234', 'home-1234'], [cluster.peerId.toString(), 'home-0']]) {
    Object.assign(root.querySelector('input') ?? {}, { value })
    root.querySelector('input')?.dispatchEvent(new Event('input'))
    await until(() => expect(cards()).toEqual([found]))
  }
  await until(() => expect(root.textContent).toContain('too large for a graph'))

  const [onChange, timers] = [vi.fn<() => void>(), vi.spyOn(globalThis, 'setTimeout')]
  onTestFinished(() => timers.mockRestore())
  membersOf(session).onChange(onChange)
  for (const data of cluster.members()) session.emit({ type: 'member:changed', data })
  expect(onChange).not.toHaveBeenCalled()
  expect(timers.mock.calls.length).toBeLessThanOrEqual(1)
  expect(paths.filter((path) => path === '/peers' || path === '/health/graph')).toEqual([])
  expect(cluster.broadcasts).toBe(0)
})

it('asks all machines for a file that is stored everywhere only on request', async () => {
  const cluster = new LargeCluster()
  await cluster.pin(testCid(1))
  function Copies ({ session }: { readonly session: TestSession }): JSX.Element | undefined {
    const { pin, reload, queryAll, ...details } = usePinDetails(session, testCid(1).toString())
    const loaded = valueOf(pin)
    return loaded && <PinHolders session={session} pin={loaded} {...details} onRetry={reload} onQueryAll={queryAll} />
  }
  const { texts, click } = draw(Copies, cluster)
  await until(() => expect(texts('.chip')).toContain('100 unreachable'))
  expect(cluster.broadcasts).toBe(0)
  click('Ask all machines')
  await until(() => expect(texts('.chip')).toContain('1,898 stored'))
  expect(texts('.holder')).toHaveLength(12)
  expect(texts('.holder').slice(0, 3)).toEqual(['home-300', 'home-301', 'home-100'])
  expect(cluster.broadcasts).toBe(1)
})

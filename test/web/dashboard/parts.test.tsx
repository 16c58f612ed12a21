/** Renders dashboard components in the page and interacts with them as a user would. */
import type { ComponentChild } from 'preact'
import { render } from 'preact'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ClusterClient } from '../../../src/api/client.ts'
import { ApiError } from '../../../src/api/errors.ts'
import { sharingRoutes } from '../../../src/api/routes/sharing.ts'
import { InsufficientAllocationsError } from '../../../src/base/errors.ts'
import { forgetTab, rememberPeer } from '../../../web/dashboard/session/saved-settings.ts'
import type { Start } from '../../../web/dashboard/session/start.ts'
import { Button, Dialog, Failure } from '../../../web/dashboard/ui/index.ts'
import { AddDrop } from '../../../web/dashboard/views/add/drop.tsx'
import { PinForm } from '../../../web/dashboard/views/add/pin.tsx'
import { ConnectPage } from '../../../web/dashboard/views/connect/connect.tsx'
import { QrCode } from '../../../web/dashboard/views/invite/qr-code.tsx'
import { ShareDialog } from '../../../web/dashboard/views/share/dialog.tsx'
import { testCid } from '../../contract/values.ts'
import { TestSession } from './session.ts'

function draw (node: ComponentChild): HTMLElement {
  const root = document.body.appendChild(document.createElement('div'))
  render(node, root)
  onTestFinished(() => {
    render(null, root)
    root.remove()
  })
  return root
}

function find<T extends Element> (root: ParentNode, selector: string): T {
  const found = root.querySelector<T>(selector)
  if (found === null) throw new Error(`no element matches ${selector}`)
  return found
}

it('renders the commands in an error message as code', () => {
  const root = draw(<Failure what="Could not add" error={new Error('a`b`c is refused. Run `pinswarm peers ls`')} />)
  expect(root.textContent).toBe('Could not add: a`b`c is refused. Run pinswarm peers ls')
  expect(find(root, 'code').textContent).toBe('pinswarm peers ls')
})

it('does not submit a form again while its button is busy', () => {
  const send = vi.fn<() => void>()
  const form = (busy: boolean): HTMLElement =>
    draw(
      <form
        onSubmit={(event) => {
          event.preventDefault()
          send()
        }}
      >
        <input />
        <Button type="submit" busy={busy}>Join</Button>
      </form>
    )
  find<HTMLButtonElement>(form(true), 'button').click()
  expect(send).not.toHaveBeenCalled()
  find<HTMLButtonElement>(form(false), 'button').click()
  expect(send).toHaveBeenCalledTimes(1)
})

it('closes a dialog on a backdrop click, but not when a text selection ends on the backdrop', () => {
  const close = vi.fn<() => void>()
  const root = draw(
    <Dialog title="Edit" onClose={close}>
      <input />
    </Dialog>
  )
  const dialog = find<HTMLDialogElement>(root, 'dialog')
  const press = (target: Element): void => {
    target.dispatchEvent(new PointerEvent('pointerdown', { bubbles: true }))
  }
  press(find(root, 'input'))
  dialog.click()
  expect(close).not.toHaveBeenCalled()
  press(dialog)
  dialog.click()
  expect(close).toHaveBeenCalledTimes(1)
})

it('shows the peer counts and per-peer reasons of an allocation failure', () => {
  const error = new InsufficientAllocationsError(3, 4, 1, [{
    reason: 'eligible',
    count: 1,
    peers: [{ id: 'x', peername: 'alpha' }]
  }])
  expect(draw(<Failure what="Could not save" error={error} />).textContent).toBe(
    'Could not save: the file needs 3 machines, but only 1 can store it. Request fewer copies or add machineseligible: alpha'
  )
})

it('reports an unreachable peer without the details of the failed request', async () => {
  const client = new ClusterClient({
    url: 'http://peer.invalid',
    transport: async () => {
      throw new TypeError('Failed to fetch')
    }
  })
  const error: unknown = await client.id().catch((reason: unknown) => reason)
  expect(draw(<Failure what="Could not pin" error={error} />).textContent).toBe(
    'Could not pin: the machine is not responding. Check that it is running and that this device is online'
  )
})

it('shows a QR code for a join link, or a notice if the link is too long', () => {
  expect(find(draw(<QrCode label="A link" text="https://peer.example/#join=x" />), 'svg')).toBeDefined()
  expect(draw(<QrCode label="A link" text={`https://peer.example/#join=${'x'.repeat(4000)}`} />).textContent).toContain(
    'too long for a QR code'
  )
})

it('accepts an API address without a scheme', () => {
  const input = find<HTMLInputElement>(draw(<ConnectPage onStart={() => {}} />), 'input[placeholder^="http://127"]')
  input.value = '127.0.0.1:9094'
  expect(input.checkValidity()).toBe(true)
})

it('offers to switch back to the in-browser peer after the user has connected to a remote peer', () => {
  onTestFinished(forgetTab)
  rememberPeer({ mode: 'tab', name: 'zoo', keepSecret: true })
  rememberPeer({ mode: 'remote', url: 'http://peer.invalid' })
  const onStart = vi.fn<(start: Start) => void>()
  const panels = [...draw(<ConnectPage onStart={onStart} />).querySelectorAll('.panel')]
  panels.find(({ textContent }) => textContent.includes('Return to zoo'))?.querySelector('button')?.click()
  expect(onStart).toHaveBeenCalledWith({ kind: 'resume', name: 'zoo', keepSecret: true })
})

it('hides the drop overlay even if a form handles the drop', async () => {
  const root = draw(
    <>
      <AddDrop />
      <PinForm session={new TestSession()} />
    </>
  )
  const dataTransfer = new DataTransfer()
  dataTransfer.items.add(new File(['nothing'], 'list.txt'))
  const drag = (type: string): void => {
    find(root, 'form').dispatchEvent(new DragEvent(type, { dataTransfer, bubbles: true, cancelable: true }))
  }
  // Repeats the event until it has an effect, because the listeners are attached only after the first frame.
  await expect.poll(() => {
    drag('dragover')
    return root.querySelector('.drop-veil')
  }).not.toBeNull()
  drag('drop')
  await expect.poll(() => root.querySelector('.drop-veil')).toBeNull()
})

it('loads the Share dialog of a tab by itself once a server is ready', async () => {
  let isReady = false
  const routes = sharingRoutes(async () => {
    if (!isReady) throw new ApiError(503, 'the server is starting or stopping')
    return { url: 'https://gateway.example.org', serves_all: false, public_network: false, kubo: false }
  })
  const session = Object.assign(new TestSession(undefined, { routes }), { mode: 'tab' })
  const item = { cid: testCid(1).toString(), name: 'trip.txt' }
  await session.client.pin(item.cid, { name: item.name })
  const root = draw(<ShareDialog session={session} item={item} onChange={() => {}} onClose={() => {}} />)
  await vi.waitFor(() => expect(root.textContent).toContain('the server is starting'), { timeout: 15_000 })
  isReady = true
  await vi.waitFor(() => expect(root.textContent).toContain('Make public'), { timeout: 15_000 })
})

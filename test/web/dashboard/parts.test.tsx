/** Parts of the dashboard, drawn in the page and used as people use them. */
import type { ComponentChild } from 'preact'
import { render } from 'preact'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ClusterClient } from '../../../src/api/client.ts'
import { InsufficientAllocationsError } from '../../../src/errors.ts'
import { forgetTab, rememberPlace } from '../../../web/dashboard/session/saved-settings.ts'
import type { Start } from '../../../web/dashboard/session/start.ts'
import { Button, Dialog, Failure } from '../../../web/dashboard/ui/index.ts'
import { AddDrop } from '../../../web/dashboard/views/add/drop.tsx'
import { PinForm } from '../../../web/dashboard/views/add/pin.tsx'
import { ConnectPage } from '../../../web/dashboard/views/connect/connect.tsx'
import { QrCode } from '../../../web/dashboard/views/invite.tsx'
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
  if (found === null) throw new Error(`nothing is ${selector}`)
  return found
}

it('a form is not sent again while its button is busy', () => {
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

it('a dialog closes with a click beside it, not where a selection of its text ends', () => {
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

it('too few peers are told in numbers, with the reason of each', () => {
  const error = new InsufficientAllocationsError(3, 4, 1, [{
    reason: 'can hold it',
    count: 1,
    peers: [{ id: 'x', peername: 'alpha' }]
  }])
  expect(draw(<Failure what="Could not save" error={error} />).textContent).toBe(
    'Could not save: it needs 3 peers, and 1 can hold it. Ask for fewer copies, or start more peerscan hold it: alpha'
  )
})

it('a peer that does not answer is told without the call that found it out', async () => {
  const client = new ClusterClient({
    url: 'http://peer.invalid',
    transport: async () => {
      throw new TypeError('Failed to fetch')
    }
  })
  const error: unknown = await client.id().catch((reason: unknown) => reason)
  expect(draw(<Failure what="Could not pin" error={error} />).textContent).toBe(
    'Could not pin: the peer does not answer. Look whether its machine is on, and this device online'
  )
})

it('a join link is shown whatever its length', () => {
  expect(find(draw(<QrCode text="https://peer.example/#join=x" />), 'svg')).toBeDefined()
  expect(draw(<QrCode text={`https://peer.example/#join=${'x'.repeat(4000)}`} />).textContent).toContain(
    'too long for a QR code'
  )
})

it('an address of an API may be given as people write it', () => {
  const input = find<HTMLInputElement>(draw(<ConnectPage onStart={() => {}} />), 'input[placeholder^="http://127"]')
  input.value = '127.0.0.1:9094'
  expect(input.checkValidity()).toBe(true)
})

it('the peer of this browser can be shown again after another one', () => {
  onTestFinished(forgetTab)
  rememberPlace({ mode: 'tab', name: 'zoo', keepSecret: true })
  rememberPlace({ mode: 'remote', url: 'http://peer.invalid' })
  const onStart = vi.fn<(start: Start) => void>()
  const panels = [...draw(<ConnectPage onStart={onStart} />).querySelectorAll('.panel')]
  panels.find(({ textContent }) => textContent.includes('Peer of zoo'))?.querySelector('button')?.click()
  expect(onStart).toHaveBeenCalledWith({ kind: 'resume', name: 'zoo', keepSecret: true })
})

it('the veil of a drop is gone after it, also where a form takes what was dropped', async () => {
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
  // Listeners are there only after the first frame.
  await expect.poll(() => {
    drag('dragover')
    return root.querySelector('.drop-veil')
  }).not.toBeNull()
  drag('drop')
  await expect.poll(() => root.querySelector('.drop-veil')).toBeNull()
})

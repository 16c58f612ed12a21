/** Drives WebKitGTK on a test host with plain WebDriver, because Playwright can drive only its own build of WebKit. */
import { expect, onTestFinished } from 'vitest'
import { eventually } from '../network/schedule.ts'
import { miniBrowser } from '../prerequisites.ts'
import type { System } from './computer.ts'

const port = 4444
/** The property that has the ID of an element, as the WebDriver standard defines it. */
const elementKey = 'element-6066-11e4-a52e-4f735466cecf'

export interface Page {
  readonly open: (url: string) => Promise<void>
  readonly reload: () => Promise<void>
  /** Waits for the element with this XPath, and clicks it. */
  readonly click: (xpath: string) => Promise<void>
  /** Waits for the file input with this XPath, and selects a file. */
  readonly selectFile: (xpath: string, path: string) => Promise<void>
  /** Waits until the page shows this text. */
  readonly shows: (text: string) => Promise<void>
}

/** Starts a browser with one page, and closes it when the test ends. */
export async function openBrowser ({ host, home }: System): Promise<Page> {
  const request = async (method: string, path: string, body: object = {}): Promise<unknown> => {
    const url = `http://127.0.0.1:${port}${path}`
    const data = method === 'POST' ? ['--json', JSON.stringify(body)] : []
    const response = await host.run(['curl', '-sS', '--fail-with-body', '-X', method, ...data, url])
    return (JSON.parse(response) as { readonly value: unknown }).value
  }
  // The display has only an abstract socket, which is private to the network namespace.
  const display = host.spawn(['Xvfb', ':1', '-nolock', '-nolisten', 'unix', '-screen', '0', '1280x900x24'])
  const driver = host.spawn(['WebKitWebDriver', `--port=${port}`], {
    HOME: home,
    DISPLAY: ':1',
    WEBKIT_DISABLE_COMPOSITING_MODE: '1',
    WEBKIT_DISABLE_DMABUF_RENDERER: '1',
    NO_AT_BRIDGE: '1',
    GIO_USE_PROXY_RESOLVER: 'dummy'
  })
  for (const { stdout, stderr } of [display, driver]) for (const stream of [stdout, stderr]) stream.resume()
  await eventually(async () => {
    expect(await host.shell('cat /proc/net/unix')).toContain('@/tmp/.X11-unix/X1')
    await request('GET', '/status')
  })
  const { sessionId } = await request('POST', '/session', {
    capabilities: { alwaysMatch: { 'webkitgtk:browserOptions': { binary: miniBrowser(), args: ['--automation'] } } }
  }) as { readonly sessionId: string }
  onTestFinished(async () => void await request('DELETE', `/session/${sessionId}`))

  const post = async (path: string, body?: object): Promise<unknown> =>
    await request('POST', `/session/${sessionId}${path}`, body)
  // As in Playwright, an action waits while its element is missing, covered or being replaced.
  const act = async (xpath: string, action: string, body?: object): Promise<void> => {
    await eventually(async () => {
      const found = await post('/element', { using: 'xpath', value: xpath }) as Record<typeof elementKey, string>
      await post(`/element/${found[elementKey]}/${action}`, body)
    })
  }
  return {
    open: async (url) => void await post('/url', { url }),
    reload: async () => void await post('/refresh'),
    click: async (xpath) => await act(xpath, 'click'),
    selectFile: async (xpath, path) => await act(xpath, 'value', { text: path }),
    shows: async (text) => {
      await eventually(async () => {
        expect(await post('/execute/sync', { script: 'return document.body.innerText', args: [] })).toContain(text)
      })
    }
  }
}

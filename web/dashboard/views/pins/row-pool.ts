/**
 * Virtualizes the pin list by moving and reusing a few row elements. Uses the DOM directly so that scrolling does not
 * drop frames.
 */
import type { PinList } from '../../pin-list/pin-list.ts'
import { RowSlot } from './row-slot.ts'
import { rowText } from './row-text.ts'

const overscan = 2
/** Maximum height of the list in pixels. Browsers clip elements taller than about 33 million pixels. */
const maxHeight = 30_000_000
/** Scrolling counts as finished after this many ms without movement. */
const settleDelay = 100

export interface RowPoolOptions {
  readonly scroller: HTMLElement
  readonly body: HTMLElement
  readonly list: PinList
  /** Prefix of the row element IDs, for `aria-activedescendant`. */
  readonly prefix: string
  /** Called with the visible CIDs once scrolling has stopped. */
  readonly onVisible: (cids: readonly string[]) => void
}

export class RowPool {
  readonly #options: RowPoolOptions
  readonly #slots: RowSlot[] = []
  readonly #resize: ResizeObserver
  #rowHeight = 36
  #viewport = 0
  #headHeight = 0
  #bodyHeight = -1
  #scrollTop = 0
  #paintedTop = 0
  #isFast = false
  #frame: number | undefined
  #settleTimer: ReturnType<typeof setTimeout> | undefined
  #visibleKey = ''

  constructor (options: RowPoolOptions) {
    this.#options = options
    this.#resize = new ResizeObserver(() => {
      this.#measure()
    })
    this.#resize.observe(options.scroller)
    options.scroller.addEventListener('scroll', this.#onScroll, { passive: true })
    this.#measure()
  }

  get active (): number {
    return this.#options.list.active
  }
  set active (index: number) {
    this.#options.list.active = index
  }
  get pageRows (): number {
    return Math.max(1, Math.floor((this.#viewport - this.#headHeight) / this.#rowHeight) - 1)
  }
  /** Number of rows shown, limited by the maximum element height. Further rows can be reached by searching. */
  get count (): number {
    return Math.min(this.#options.list.rows.length, Math.floor(maxHeight / this.#rowHeight))
  }

  stop (): void {
    this.#resize.disconnect()
    this.#options.scroller.removeEventListener('scroll', this.#onScroll)
    if (this.#frame !== undefined) cancelAnimationFrame(this.#frame)
    clearTimeout(this.#settleTimer)
    this.#options.body.replaceChildren()
  }

  /** Renders the visible rows. */
  readonly paint = (): void => {
    this.#frame = undefined
    const { list, body } = this.#options
    const { count } = this
    if (this.#bodyHeight !== count * this.#rowHeight) {
      this.#bodyHeight = count * this.#rowHeight
      body.style.height = `${this.#bodyHeight}px`
    }
    const first = Math.max(0, Math.floor(this.#scrollTop / this.#rowHeight) - overscan)
    this.#grow()
    this.#setFast(Math.abs(this.#scrollTop - this.#paintedTop) > this.#viewport / 3)
    const now = Date.now()
    for (let index = first; index < first + this.#slots.length; index++) {
      const slot = this.#slots[index % this.#slots.length]
      if (slot === undefined) continue
      if (index >= count) {
        slot.hide()
        continue
      }
      slot.place(index, index * this.#rowHeight)
      slot.fill(rowText(list, list.rows[index] ?? 0, now), index === this.active, this.#isFast)
    }
    this.#paintedTop = this.#scrollTop
    clearTimeout(this.#settleTimer)
    this.#settleTimer = setTimeout(this.settle, settleDelay)
  }

  /**
   * Toggles fast-scroll mode, which applies when the list moves by more than a third of the viewport per frame. Rows
   * then show only their name, because nothing else is readable at that speed.
   */
  #setFast (isFast: boolean): void {
    if (this.#isFast !== isFast) this.#options.body.classList.toggle('flying', this.#isFast = isFast)
  }

  /** Sets the active row and scrolls it into view. */
  activate (index: number): void {
    this.active = Math.max(0, Math.min(this.count - 1, index))
    const { scroller } = this.#options
    const top = this.active * this.#rowHeight
    const available = this.#viewport - this.#headHeight
    if (top < scroller.scrollTop) scroller.scrollTop = top
    else if (top + this.#rowHeight > scroller.scrollTop + available) {
      scroller.scrollTop = top + this.#rowHeight - available
    }
    this.#scrollTop = scroller.scrollTop
    this.paint()
    this.settle()
  }

  readonly #onScroll = (): void => {
    this.#scrollTop = this.#options.scroller.scrollTop
    this.#options.list.scrollTop = this.#scrollTop
    this.#frame ??= requestAnimationFrame(this.paint)
  }

  #measure (): void {
    const { scroller, body } = this.#options
    const style = getComputedStyle(scroller)
    const height = Number.parseFloat(style.getPropertyValue('--list-row'))
    this.#rowHeight = Number.isFinite(height) && height > 0 ? height : 36
    this.#viewport = scroller.clientHeight
    this.#headHeight = body.offsetTop
    this.#scrollTop = scroller.scrollTop
    for (const slot of this.#slots) slot.index = -1
    this.#frame ??= requestAnimationFrame(this.paint)
  }

  #grow (): void {
    const wanted = Math.ceil(this.#viewport / this.#rowHeight) + 1 + 2 * overscan
    while (this.#slots.length < wanted) {
      const slot = new RowSlot()
      this.#slots.push(slot)
      this.#options.body.append(slot.element)
    }
  }

  /**
   * Updates the links and ARIA indexes of the visible rows once scrolling has stopped. Also passes their CIDs to
   * `onVisible`, for peers that report the health of single pins only.
   */
  readonly settle = (): void => {
    if (this.#isFast) this.paint()
    for (const slot of this.#slots) slot.settle(this.#options.prefix)
    const { list, onVisible } = this.#options
    const from = Math.floor(this.#scrollTop / this.#rowHeight)
    const cids = [...list.rows.subarray(from, Math.min(this.count, from + Math.ceil(this.#viewport / this.#rowHeight)))]
      .map((row) => list.table.cids[row] ?? '')
    const key = cids.join()
    if (key === this.#visibleKey) return
    this.#visibleKey = key
    onVisible(cids)
  }
}

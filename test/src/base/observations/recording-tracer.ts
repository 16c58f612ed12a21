/**
 * A tracer that records all spans. It loses track of the active span at the first `await`, because no async context API
 * works in both Node.js and browsers.
 */
import { errorText } from '../../../../src/base/component.ts'
import type { Span, SpanAttributes, SpanOptions, TracePlace, Tracer } from '../../../../src/base/observations/tracer.ts'

export interface Recorded {
  readonly name: string
  readonly options: SpanOptions
  attributes: SpanAttributes
  ended: number
  error: string | undefined
  /** The name of the enclosing span. */
  readonly around: string | undefined
}

export class RecordingTracer implements Tracer {
  readonly spans: Recorded[] = []
  readonly #stack: Recorded[] = []

  start (name: string, options: SpanOptions = {}): Span {
    const span: Recorded = {
      name,
      options,
      attributes: options.attributes ?? {},
      ended: 0,
      error: undefined,
      around: this.#stack.at(-1)?.name
    }
    this.spans.push(span)
    return {
      set: (attributes) => {
        span.attributes = { ...span.attributes, ...attributes }
      },
      fail: (error) => {
        span.error = errorText(error)
      },
      end: () => {
        span.ended++
      },
      run: (work) => {
        this.#stack.push(span)
        try {
          return work()
        } finally {
          this.#stack.pop()
        }
      }
    }
  }

  current (): TracePlace | undefined {
    const span = this.#stack.at(-1)
    return span === undefined ? undefined : this.contextOf(span)
  }

  contextOf (span: Recorded): TracePlace {
    return {
      traceId: '0af7651916cd43dd8448eb211c80319c',
      spanId: String(this.spans.indexOf(span)).padStart(16, '0'),
      traceFlags: 1
    }
  }

  named (name: string): readonly Recorded[] {
    return this.spans.filter((span) => span.name === name)
  }
}

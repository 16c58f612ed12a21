/**
 * The tracer interface, and helpers that run work in a span. When tracing is disabled, the helpers call the work
 * directly.
 */

export type SpanAttributes = Readonly<Record<string, string | number | boolean>>

/** A span context. Links later work to the span that caused it. */
export interface TracePlace {
  readonly traceId: string
  readonly spanId: string
  readonly traceFlags: number
}

export interface SpanOptions {
  /** `server` for an incoming request, `client` for an outgoing one. @default 'internal' */
  readonly kind?: 'internal' | 'server' | 'client' | undefined
  readonly attributes?: SpanAttributes | undefined
  /** Request headers. If they contain a W3C trace context, the span continues that trace. */
  readonly headers?: { readonly get: (name: string) => string | null } | undefined
  /**
   * The spans that caused the new span. The first becomes its parent, and the others become span links. An empty list
   * begins a new trace.
   * @default the current span
   */
  readonly causes?: readonly TracePlace[] | undefined
}

/** A traced operation in progress. */
export interface Span {
  set: (attributes: SpanAttributes) => void
  fail: (error: unknown) => void
  /** Ends the span. Later calls have no effect. */
  end: () => void
  /** Runs `work` with this span as the parent of all spans that it starts, including asynchronously. */
  run: <T>(work: () => T) => T
}

export interface Tracer {
  start: (name: string, options?: SpanOptions) => Span
  /** Returns the context of the active span, if that span is being recorded. */
  current: () => TracePlace | undefined
}

/** Runs `work` in a span. Errors are recorded on the span and rethrown. */
export async function traced<T> (
  tracer: Tracer | undefined,
  name: string,
  options: SpanOptions,
  work: () => Promise<T>
): Promise<T> {
  if (tracer === undefined) return await work()
  const span = tracer.start(name, options)
  try {
    return await span.run(work)
  } catch (error) {
    span.fail(error)
    throw error
  } finally {
    span.end()
  }
}

/** Like `traced`, for synchronous work. */
export function tracedNow<T> (tracer: Tracer | undefined, name: string, options: SpanOptions, work: () => T): T {
  if (tracer === undefined) return work()
  const span = tracer.start(name, options)
  try {
    return span.run(work)
  } catch (error) {
    span.fail(error)
    throw error
  } finally {
    span.end()
  }
}

/**
 * Like `traced`, for an async iterable. The span lasts from the first read until the source ends or the reader stops.
 */
export function tracedEach<T> (
  tracer: Tracer | undefined,
  name: string,
  options: SpanOptions,
  source: () => AsyncIterable<T>
): AsyncIterable<T> {
  if (tracer === undefined) return source()
  return { [Symbol.asyncIterator]: () => insideSpan(tracer.start(name, options), source) }
}

/** Wraps an async iterable so that each iteration runs inside the span. Ends the span when the iterable ends. */
export function insideSpan<T> (
  span: Span,
  source: () => AsyncIterable<T>
): AsyncIterable<T> & AsyncIterator<T, undefined> {
  let iterator: AsyncIterator<T> | undefined
  const failed = (error: unknown): never => {
    span.fail(error)
    span.end()
    throw error
  }
  const step = async (
    take: (from: AsyncIterator<T>) => Promise<IteratorResult<T, unknown>>
  ): Promise<IteratorResult<T, undefined>> => {
    try {
      const result = await span.run(async () => await take(iterator ??= source()[Symbol.asyncIterator]()))
      if (result.done !== true) return result
    } catch (error) {
      return failed(error)
    }
    span.end()
    return { done: true, value: undefined }
  }
  return {
    next: async () => await step(async (from) => await from.next()),
    return: async () => {
      if (iterator !== undefined) {
        return await step(async (from) => await from.return?.() ?? { done: true, value: undefined })
      }
      span.end()
      return { done: true, value: undefined }
    },
    [Symbol.asyncIterator] () {
      return this
    }
  }
}

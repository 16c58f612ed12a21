/** The interface of a tracer, and helpers that run work in a span. Without a tracer they cost one comparison. */

export type SpanAttributes = Readonly<Record<string, string | number | boolean>>

/** Where in a trace something was asked for: what comes of it later, elsewhere, can be told to belong there. */
export interface TracePlace {
  readonly traceId: string
  readonly spanId: string
  readonly traceFlags: number
}

export interface SpanOptions {
  /** `server`: a request that came in, `client`: one that goes out. @default 'internal' */
  readonly kind?: 'internal' | 'server' | 'client' | undefined
  readonly attributes?: SpanAttributes | undefined
  /** Headers of the request: a W3C trace context in them is continued. @default none */
  readonly headers?: { readonly get: (name: string) => string | null } | undefined
  /**
   * The spans that caused this one. The first is its parent, and the others are linked. An empty list begins a new
   * trace.
   * @default the current span
   */
  readonly causes?: readonly TracePlace[] | undefined
}

/** A piece of work under way. */
export interface Span {
  set: (attributes: SpanAttributes) => void
  fail: (error: unknown) => void
  /** The first one counts. */
  end: () => void
  /** Spans that begin in the work, and in what it awaits, are below this one. */
  run: <T>(work: () => T) => T
}

export interface Tracer {
  start: (name: string, options?: SpanOptions) => Span
  /** The span that runs around whoever asks, where it is recorded. */
  current: () => TracePlace | undefined
}

/** Runs the work as a span; a failure is noted in it, and passed on. */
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

/** The same for work that waits for nothing. */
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

/** The same for what comes piece by piece: from the first that is asked for to the last, or until the reader leaves. */
export function tracedEach<T> (
  tracer: Tracer | undefined,
  name: string,
  options: SpanOptions,
  source: () => AsyncIterable<T>
): AsyncIterable<T> {
  if (tracer === undefined) return source()
  return { [Symbol.asyncIterator]: () => insideSpan(tracer.start(name, options), source) }
}

/** Each step of the source runs in the span, which ends with it. */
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

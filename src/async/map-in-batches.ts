/** Questions of one caller, or to one member, that are worked on at a time. */
const concurrentQuestions = 16

/** Answers, a few at a time, in the order of the questions. */
export async function* inOrder<I, O> (
  questions: AsyncIterable<I> | Iterable<I>,
  answer: (question: I) => Promise<O>
): AsyncGenerator<O> {
  let waiting: I[] = []
  for await (const question of questions) {
    if (waiting.push(question) < concurrentQuestions) continue
    yield* await Promise.all(waiting.map(answer))
    waiting = []
  }
  yield* await Promise.all(waiting.map(answer))
}

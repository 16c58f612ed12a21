/**
 * A TypeDoc plugin for the links in the comments of configuration keys. These links are relative to docs/reference,
 * because the configuration reference is generated from the same comments.
 */
export function load (app) {
  app.converter.on('resolveBegin', ({ project }) => {
    for (const { comment } of Object.values(project.reflections)) {
      if (comment === undefined) continue
      comment.summary = comment.summary.map((part) =>
        part.kind === 'relative-link' ? { kind: 'text', text: `../../docs/reference/${part.text}` } : part
      )
    }
  })
}

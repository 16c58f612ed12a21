/** Removes the OpenAPI descriptions of routes and schemas from browser builds, which never serve `/openapi.json`. */
import type { Plugin } from 'vite'
import { parseSync, Visitor } from 'vite'
import { blank } from './blank.ts'

/** Blanks `doc` and `about` properties and `.about(…)` calls. */
function withoutDocs (path: string, source: string): string {
  let code = source
  new Visitor({
    Property: ({ key, start, end }) => {
      if (key.type !== 'Identifier' || !['doc', 'about'].includes(key.name)) return
      code = blank(code, start, source[end] === ',' ? end + 1 : end)
    },
    CallExpression: ({ callee, end }) => {
      if (callee.type !== 'MemberExpression' || callee.property.type !== 'Identifier') return
      if (callee.property.name === 'about') code = blank(code, callee.object.end, end)
    }
  }).visit(parseSync(path, source).program)
  return code
}

/** Applies to the route definitions, to json-codec.ts, and to the modules that import it. */
export const stripDocs: Plugin = {
  name: 'strip-docs',
  enforce: 'pre',
  transform: {
    filter: { id: /\.ts$/ },
    handler: (code, id) =>
      /\/api\/definitions\/|\/json-codec\.ts$/.test(id) || code.includes("/json-codec.ts'")
        ? { code: withoutDocs(id, code), map: null }
        : null
  }
}

/** Removes the OpenAPI descriptions of routes and schemas from browser builds, which never serve `/openapi.json`. */
import type { Plugin } from 'vite'
import { parseSync, Visitor } from 'vite'

/** Blanks `doc` and `about` properties and `.about(…)` calls. All positions are kept, so source maps stay valid. */
function withoutDocs (path: string, source: string): string {
  let code = source
  const blank = (start: number, end: number): void => {
    code = code.slice(0, start) + code.slice(start, end).replaceAll(/./g, ' ') + code.slice(end)
  }
  new Visitor({
    Property: ({ key, start, end }) => {
      if (key.type !== 'Identifier' || !['doc', 'about'].includes(key.name)) return
      blank(start, source[end] === ',' ? end + 1 : end)
    },
    CallExpression: ({ callee, end }) => {
      if (callee.type !== 'MemberExpression' || callee.property.type !== 'Identifier') return
      if (callee.property.name === 'about') blank(callee.object.end, end)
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

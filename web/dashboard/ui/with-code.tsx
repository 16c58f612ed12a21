/** Formats the messages of a peer, which put commands and keys in backticks. */
import type { ComponentChildren } from 'preact'
import { toChildArray } from 'preact'

/** Matches a span in backticks. Its first backtick must start a word, because a file name can contain one too. */
const codeSpan = /(^|[\s(])`([^`]+)`/

/** Renders each span in backticks as code. Children other than strings stay unchanged. */
export const withCode = (message: ComponentChildren): ComponentChildren =>
  toChildArray(message).map((child) =>
    typeof child === 'string'
      ? child.split(codeSpan).map((part, index) => index % 3 === 2 ? <code key={index}>{part}</code> : part)
      : child
  )

/** Escapes text for HTML and for the formats that are derived from it. */

/**
 * Escapes `&`, `<` and `>`, for text between tags. Quotes are kept, because Slack decodes only these three entities.
 */
export const escapeMarkup = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')

/** Like `escapeMarkup`, but also escapes quotes, as Go does, so that the result is safe in a quoted attribute. */
export const escapeHtml = (text: string): string => escapeMarkup(text).replaceAll('"', '&#34;').replaceAll("'", '&#39;')

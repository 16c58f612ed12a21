/** Builds a Content-Disposition header with an ASCII fallback for old clients and the UTF-8 name (RFC 6266). */
export const disposition = (kind: string, name: string): string =>
  `${kind}; filename="${name.replaceAll(/[^ -~]|["%\\]/g, '_')}"; filename*=UTF-8''${
    encodeURIComponent(name.toWellFormed()).replaceAll(/['()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16)}`)
  }`

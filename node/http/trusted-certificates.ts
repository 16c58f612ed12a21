import { getCACertificates } from 'node:tls'

/**
 * Returns Node's CA certificates plus the system's, which Go programs also trust and which may include a company's own
 * CA. Loading them is slow.
 */
export const trustedCertificates = (): string[] => [...getCACertificates('default'), ...getCACertificates('system')]

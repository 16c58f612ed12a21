import { getCACertificates } from 'node:tls'

/**
 * Returns Node's bundled CA certificates plus the system's. Go programs also trust the system's certificates, which may
 * include a company's own CA. Loading them is slow.
 */
export const trustedCertificates = (): string[] => [...getCACertificates('default'), ...getCACertificates('system')]

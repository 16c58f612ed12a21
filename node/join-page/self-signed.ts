/**
 * Generates a self-signed certificate. Import this module lazily, not the library itself: in the bundle, a dynamic import
 * of a CommonJS package has no named exports.
 */
// eslint-disable-next-line import/no-unassigned-import -- @peculiar/x509 needs this polyfill first
import 'reflect-metadata'
import * as x509 from '@peculiar/x509'
import { KeyObject } from 'node:crypto'
import { isIP } from 'node:net'

/** Returns the certificate and its key in PEM format. The times are Unix milliseconds. */
export async function selfSigned (hosts: readonly string[], notBefore: number, notAfter: number): Promise<string> {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
  const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: 'CN=pinswarm join page',
    notBefore: new Date(notBefore),
    notAfter: new Date(notAfter),
    signingAlgorithm: algorithm,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension(
        ['localhost', ...hosts].map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value } as const))
      )
    ]
  }, crypto)
  return `${certificate.toString('pem')}\n${
    KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString()
  }`
}

/** The self-signed certificate of the join page. It is saved, because each new one makes browsers warn again. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { Certificate } from '../http/server.ts'
import { readIfExists, writeAtomic } from '../system/files.ts'

const day = 86_400_000
/** Apple's systems reject server certificates that are valid for more than 825 days. */
const lifetime = 820 * day
const renewalMargin = 30 * day

async function generate (hosts: readonly string[], now: number): Promise<string> {
  const { selfSigned } = await import('./self-signed.ts')
  // The earlier start allows for devices whose clock is behind.
  return await selfSigned(hosts, now - day, now + lifetime)
}

/** Returns true if `pem` holds a certificate and its key, and the certificate needs no renewal yet. */
function isUsable (pem: string, now: number): boolean {
  try {
    const certificate = new X509Certificate(pem)
    return certificate.checkPrivateKey(createPrivateKey(pem)) && certificate.validFromDate.getTime() <= now
      && now < certificate.validToDate.getTime() - renewalMargin
  } catch {
    return false
  }
}

/**
 * Returns the certificate in the file at `path`. Replaces it first if it is missing, damaged or about to expire. A change
 * of `hosts` does not replace it, because a browser's exception also covers a name that does not match.
 */
export async function generatedCertificate (path: string, hosts: readonly string[], now: number): Promise<Certificate> {
  let pem = await readIfExists(path)
  if (pem === undefined || !isUsable(pem, now)) {
    pem = await generate(hosts, now)
    await writeAtomic(path, pem, 0o600)
  }
  return { cert: new X509Certificate(pem).toString(), key: pem }
}

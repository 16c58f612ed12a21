/**
 * Loads the TLS certificate of an API from the configured files, which other programs may renew while the peer runs.
 */
import { readFile } from 'node:fs/promises'
import { createSecureContext } from 'node:tls'
import { errorText } from '../../src/base/component.ts'
import { InvalidConfigError } from '../../src/base/errors.ts'
import { decodeText } from '../../src/base/input/text.ts'
import type { HttpApiConfig } from '../../src/config/sections/http-api.ts'
import type { Folder } from '../folder/folder.ts'
import type { Certificate, TlsOptions } from '../http/server.ts'
import { fileVersion } from '../system/files.ts'

/** First byte of a DER or PKCS #12 file, as exported by browsers and Windows. A PEM file never starts with it. */
const sequence = 0x30

/** Reads a PEM file. `key` is the configuration key to name in errors. */
async function readPem (path: string, key: string): Promise<string> {
  try {
    const bytes = await readFile(path)
    if (bytes[0] === sequence) throw new Error(`${path} is in DER or PKCS #12 format. Convert it to PEM (Base64)`)
    return decodeText(bytes, path)
  } catch (error) {
    throw new InvalidConfigError(key, errorText(error), { cause: error })
  }
}

/**
 * Reads a TLS certificate and its private key. `at` is the prefix of the two configuration keys that name the files
 * (`<at>_cert_file` and `<at>_key_file`). Returns undefined if no certificate is configured. Throws InvalidConfigError
 * if a file is unreadable or the private key does not match the certificate.
 */
export async function readCertificate (
  folder: Folder,
  at: string,
  certFile: string,
  keyFile: string
): Promise<Certificate | undefined> {
  if (certFile === '') return undefined
  const certificate = {
    cert: await readPem(folder.at(certFile), `${at}_cert_file`),
    key: await readPem(folder.at(keyFile), `${at}_key_file`)
  }
  try {
    createSecureContext(certificate)
  } catch (error) {
    throw new InvalidConfigError(
      `${at}_cert_file`,
      `the certificate cannot be used with the key in ${at}_key_file: ${errorText(error)}`,
      { cause: error }
    )
  }
  return certificate
}

/**
 * Returns the TLS options of an API, or undefined if it has no certificate. Throws InvalidConfigError if the
 * certificate is unreadable.
 */
export async function certificateOf (
  section: string,
  { sslCertFile, sslKeyFile }: HttpApiConfig,
  folder: Folder
): Promise<TlsOptions | undefined> {
  const read = async (): Promise<Certificate | undefined> =>
    await readCertificate(folder, `api.${section}.ssl`, sslCertFile, sslKeyFile)
  const currentVersion = async (): Promise<string> =>
    `${await fileVersion(folder.at(sslCertFile))} ${await fileVersion(folder.at(sslKeyFile))}`
  let version = await currentVersion()
  const certificate = await read()
  return certificate === undefined ? undefined : {
    ...certificate,
    renewed: async () => {
      const now = await currentVersion()
      if (now === version) return undefined
      version = now
      return await read()
    }
  }
}

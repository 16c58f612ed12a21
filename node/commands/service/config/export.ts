/** `ipfs-cluster-service config export`: converts the configuration for the Go implementation. */
import { readConfig } from '../../../../src/config/decode.ts'
import { configText } from '../../../../src/config/encode.ts'
import { configForGo } from '../../../../src/config/for-go.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { fetchSource, sourceOf } from '../../../../src/config/source.ts'
import { defaultPeerName, readDocument, withoutLegacyIdentity } from '../../../folder/folder.ts'
import { proxiedFetch } from '../../../http/proxied-fetch.ts'
import { writeAtomic } from '../../../system/files.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { findingLine } from './check.ts'

export interface ConfigExportFlags {
  readonly for: string
  readonly file?: string | undefined
}

/** Prints the errors and warnings that startup would report, because users may expect an export to be validated. */
function reportFindings ({ err }: ServiceContext, document: JsonObject): void {
  if (sourceOf(document) !== undefined) return
  const { findings } = readConfig(withoutLegacyIdentity(document).rest, {}, { peername: defaultPeerName() })
  for (const finding of [...findings.errors, ...findings.all.filter(({ level }) => level === 'warning')]) {
    err(findingLine(finding, 'service.json'))
  }
  if (findings.errors.length > 0) err('A pinswarm server would not start with this configuration.\n')
}

export async function configExport (context: ServiceContext, { for: program, file }: ConfigExportFlags): Promise<void> {
  if (program !== 'go') {
    throw new CommandError('exporting the configuration', `invalid --for ${JSON.stringify(program)}: expected go`)
  }
  const document = await doing('loading configurations', async () => await readDocument(context.folder))
  const text = configText(
    await doing('exporting the configuration', async () => {
      const source = sourceOf(document)
      if (source === undefined) return configForGo(document)
      // If a Go peer would accept the remote configuration unchanged, export only its `source` URL instead of its
      // content.
      const fetched = await fetchSource(source, { fetch: proxiedFetch })
      const changed = configForGo(fetched)
      return configText(changed) === configText(fetched) ? document : changed
    })
  )
  reportFindings(context, document)
  if (file === undefined || file === '') context.out(text)
  else {
    await doing('writing the configuration', async () => {
      // Make the file readable only by its owner. It contains the cluster secret, and its folder may be shared with
      // other users.
      await writeAtomic(file, text, 0o600, file)
    })
  }
}

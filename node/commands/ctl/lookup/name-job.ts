/** Finds the job that publishes a name, for the commands that change that name by hand. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { jobsApi } from '../../../../src/api/definitions/jobs.ts'
import { note } from '../../../client/notes.ts'
import { listJobs } from '../../../features/jobs/job-folder.ts'
import { defaultFolder } from '../../../folder/folder.ts'
import type { ExclusionFlags } from '../../../folders/disk/exclusions.ts'
import { locationsOf } from '../../../folders/disk/patterns.ts'
import type { CtlContext } from '../command.ts'

/** Returns the exclusions among the arguments of this machine's job for a name, if `source` is the job's source. */
export async function exclusionsOfJob (
  { configFolder, environment }: CtlContext,
  name: string,
  source: string
): Promise<ExclusionFlags | undefined> {
  // The folder of another user's server cannot be read.
  const jobs = await Promise.try(async () => await listJobs(configFolder || defaultFolder(environment))).catch(() => [])
  const args = jobs.find(({ kind, target }) => kind === 'publish' && target === name)?.job?.args ?? []
  if (args.length === 0 || locationsOf(args.at(-1) ?? '').at(-1) !== locationsOf(source).at(-1)) return undefined
  const valuesOf = (flag: string) =>
    args.flatMap((word) => word.startsWith(`--${flag}=`) ? word.slice(flag.length + 3) : [])
  return { exclude: valuesOf('exclude'), ignoreFile: valuesOf('ignore-file'), excludeBase: valuesOf('exclude-base')[0] }
}

/** Mentions the contacted server's job for a name from which the user has just taken files. */
export async function mentionJob (context: CtlContext, name: string): Promise<void> {
  const { client, signal, sameMachine } = context
  // Earlier releases lack the route, and an upload token may not use it.
  const jobs = await clientOf(jobsApi, client, { signal }).jobs().catch(() => [])
  const id = jobs.find(({ kind, local }) => kind === 'publish' && local?.target === name)?.local?.id
  if (id === undefined) return
  note(
    context,
    `The job ${id} publishes ${name}. It does not bring back files that you have taken out, and may fail while its source still has them. Make the same change there, or run: ${sameMachine} jobs rm ${id}`
  )
}

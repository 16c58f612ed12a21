/** `ipfs-cluster-ctl completion`. */
import type { Definition, Program } from '../../cli/command.ts'
import { completionHelp, completionScript } from '../../completion/script.ts'
import type { CtlContext } from '../command.ts'

export const completion = (program: Program): Definition<CtlContext> => ({
  ...completionHelp(program.name),
  run: async ({ args: [shell = ''], out }) => await out.text(await completionScript(shell, program))
})

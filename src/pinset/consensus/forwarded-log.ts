import type { PinLog } from './consensus.ts'

/** Returns the members of a log that a wrapper passes on unchanged. The log may be an instance of a class. @internal */
export const forwardedMembers = (log: PinLog): Omit<PinLog, 'pinset' | 'saved' | 'put' | 'delete'> => ({
  reconciliation: log.reconciliation,
  settled: async (cid) => await log.settled(cid),
  ...log.confirm && { confirm: log.confirm.bind(log) },
  ...log.writable && { writable: log.writable.bind(log) }
})

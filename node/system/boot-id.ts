/** Identifies the current boot, to distinguish a machine crash from a killed process. */
import { readFile } from 'node:fs/promises'

/** Returns an ID that changes with every boot. Rejects if the system does not provide one. */
export const bootId = async (): Promise<string> => (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim()

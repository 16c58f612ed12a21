/** Identifies the current boot of the machine. It tells a crash of the machine from a killed process. */
import { readFile } from 'node:fs/promises'

/** Differs from boot to boot. Rejects where the system does not tell. */
export const bootId = async (): Promise<string> => (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim()

/** Identifies the machine on which a peer runs, so that replicas can be placed on different machines. */
import { createHmac } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'

/**
 * Returns the kernel's boot ID, or else the host name. Docker containers on one machine share the boot ID, and cloned
 * virtual machines do not. `/etc/machine-id` is not used, because it often differs between containers and is shared by
 * clones. A system container can have its own boot ID, and then needs a configured name.
 */
function machineName (): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    return hostname()
  }
}

/**
 * Returns a hash of the configured name, or of the machine's name if none is configured. The hash is keyed with the
 * secret, so the ID is meaningless outside the cluster.
 */
export const hostIdOf = (configured: string, secret: string): string =>
  createHmac('sha256', secret.toLowerCase()).update(`host ${configured || machineName()}`).digest('hex').slice(0, 16)

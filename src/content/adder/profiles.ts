/** The import profiles of IPIP-499: named sets of defaults, with which all implementations produce the same CIDs. */
import type { AddOptions } from './adder.ts'
import { storesAttributes } from './attributes.ts'

/** The first profile is the default. */
export const profileNames = ['unixfs-v0-2015', 'unixfs-v1-2025'] as const satisfies ReadonlyArray<AddOptions['profile']>

/** Returns the options with the defaults of their profile. As in kubo, an option that is given takes precedence. */
export const withProfile = (options: AddOptions): AddOptions =>
  options.profile === 'unixfs-v1-2025'
    ? {
      ...options,
      cidVersion: options.cidVersion ?? 1,
      rawLeaves: options.rawLeaves ?? !storesAttributes(options),
      chunker: options.chunker || 'size-1048576',
      maxFileLinks: options.maxFileLinks ?? 1024
    }
    : options

import type { AddOptions } from '../adder/adder.ts'
import { defaultPinOptions } from '../pin/pin.ts'

/** How the files of a version are imported. A client must use the same options to find out which files have changed. */
export const importOptions: AddOptions = { pin: defaultPinOptions, cidVersion: 1 }

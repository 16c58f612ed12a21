import { PinRefusedError } from '../../base/errors.ts'

/** Sharing was refused because of what the content holds. The message concerns only that content. */
export class UnshareableError extends PinRefusedError {}

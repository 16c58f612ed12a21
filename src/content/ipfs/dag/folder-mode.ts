/**
 * Returns true if a folder has one of the modes that Node.js invents on Windows, and that pinswarm up to 0.5.0 stored.
 * These modes lack the execute bits, so on other systems the folder could not be entered.
 */
export const isWindowsFolderMode = (mode: number | undefined): boolean => mode === 0o666 || mode === 0o444

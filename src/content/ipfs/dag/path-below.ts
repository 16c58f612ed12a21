/** Joins two relative paths, of which either may be empty. The empty path stands for the top folder. */
export const pathBelow = (folder: string, path: string): string =>
  folder === '' || path === '' ? folder + path : `${folder}/${path}`

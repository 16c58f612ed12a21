/** Returns the name by which messages refer to a machine: its peer name, or else the end of its peer ID. */
export const machineName = (id: { readonly toString: () => string }, name = ''): string =>
  name.slice(0, 80) || `Machine …${id.toString().slice(-8)}`

/** Returns an element that index.html is known to contain. */
export const find = <T extends HTMLElement>(selector: string, parent: ParentNode = document): T =>
  parent.querySelector(selector) as T

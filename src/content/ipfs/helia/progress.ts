/** Returns a progress event in the form that Helia's `onProgress` callbacks expect. */
export const progressEvent = <Type extends string, Detail>(
  type: Type,
  detail: Detail
): { readonly type: Type, readonly detail: Detail } => ({ type, detail })

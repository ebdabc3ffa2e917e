/** Violations that a search reports without failing, by the prefix of their name. Issue 77 empties this list. */
export const knownFaults: { readonly [violation: string]: string } = {};

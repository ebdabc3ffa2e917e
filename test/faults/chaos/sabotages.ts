export type InjectedBugName = 'stale-reads' | 'ack-before-quorum' | 'forgets-keys';

/** Modules for `node --import` that inject deliberate bugs into a node. The chaos test must detect each one. */
export const injectedBugModules: { readonly [S in InjectedBugName]: string } = {
  'stale-reads': new URL('../revocation/sabotage.mjs', import.meta.url).href,
  'ack-before-quorum': new URL('./ack-before-quorum.mjs', import.meta.url).href,
  'forgets-keys': new URL('./forgets-keys.mjs', import.meta.url).href,
};

export function isInjectedBugName(name: unknown): name is InjectedBugName {
  return typeof name === 'string' && Object.hasOwn(injectedBugModules, name);
}

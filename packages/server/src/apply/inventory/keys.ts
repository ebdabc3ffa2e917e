// The storage keys of the access inventory. Keys are plaintext on disk, so they hold only hashes of names and paths.
import { hash } from 'node:crypto';
import type { StoredUse } from './facts.generated.ts';

export const coverageKey = 'coverage';
export const usePrefix = 'use/';
export const hostUsesRoot = 'host/';
export const callerIndexRoot = 'by-caller/';
export const tenantGapsPrefix = 'gaps/';
/**
 * The tenant ID for the total of all namespaces except root. It cannot collide, because a namespace's ID has no dot.
 */
export const allTenants = '.';

export const tenantGapsKey = (tenant: string): string => tenantGapsPrefix + tenant;
/** Key of the counter of a tenant's stored units. */
export const shareKey = (tenant: string): string => `share/${tenant}`;
export const callerKey = (callerId: string): string => `caller/${callerId}`;
/** Prefix of the index of a namespace's callers. The rest of a key is the caller's ID. */
export const namespaceIndexPrefix = (namespace: string): string => `by-namespace/${namespace}/`;
/** Prefix of the index of a caller's uses. The rest of a key is the use's key. */
export const callerIndexPrefix = (callerId: string): string => `${callerIndexRoot}${callerId}/`;

/** Prefix of the records of a namespace's hosts. The rest of a key is the ID of the host's entity. */
export const hostUsesPrefix = (namespace: string): string => `${hostUsesRoot}${namespace}/`;

export const namespaceUsesPrefix = (namespace: string): string => `${usePrefix}${namespace}/`;
export const mountUsesPrefix = (namespace: string, mount: string): string =>
  `${namespaceUsesPrefix(namespace)}${mount}/`;

export function pathUsesPrefix({ namespace, mount, path }: Pick<StoredUse, 'namespace' | 'mount' | 'path'>): string {
  return `${mountUsesPrefix(namespace, mount)}${hashName(path)}/`;
}

export function useKey(callerId: string, use: StoredUse): string {
  return `${pathUsesPrefix(use)}${hashName(formatVariant(use))}/${callerId}`;
}

/** Reports whether two uses of one caller have the same key. */
export function isSameUse(a: StoredUse, b: StoredUse): boolean {
  return (
    a.path === b.path && a.mount === b.mount && a.namespace === b.namespace && formatVariant(a) === formatVariant(b)
  );
}

function formatVariant(use: StoredUse): string {
  return JSON.stringify([use.capability, use.spelling, use.detail, use.usedSudo, use.isMissing, use.isMerged]);
}

/** Returns the caller's ID from the key of a use. */
export function parseCallerId(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

/** Returns the first 120 bits of a text's SHA-256 hash. */
export function hashName(text: string): string {
  return hash('sha256', text, 'base64url').slice(0, 20);
}

/** Distinguishes the hashed subject in a login's `detail` from an accessor. */
export const subjectPrefix = 'subject ';

/** Returns the detail of a use for a login's subject or a role's account, or an empty string without one. */
export function formatSubject(name = ''): string {
  return name === '' ? '' : subjectPrefix + hashName(name);
}

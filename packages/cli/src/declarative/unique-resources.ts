import { createLocalError } from '../failure.ts';
import type { DeclaredResource } from './declared-resource.ts';

/** Throws if two declarations name the same resource, in one file or in two. */
export function requireUniqueResources(resources: readonly DeclaredResource[]): void {
  const places = new Map<string, string>();
  for (const { namespace = '', path, place } of resources) {
    const key = namespace + normalizePath(path);
    const first = places.get(key);
    if (first !== undefined) throw createLocalError(`${place}: ${namespace}${path} is already declared at ${first}`);
    places.set(key, place);
  }
}

/** The server ignores the letter case in the names of policies, identities, and the roles and users of auth methods. */
const caseInsensitivePath = /^(?:sys\/policies\/acl|identity\/(?:entity|group)\/name|auth(?!\/token\/))\//;

/** Returns the same path for every spelling of a resource. */
export function normalizePath(given: string): string {
  const path = given.replace(/^sys\/policy\//, 'sys/policies/acl/');
  return caseInsensitivePath.test(path) ? path.replace(/(?<=^|\/)[^/]+$/, (name) => name.toLowerCase()) : path;
}

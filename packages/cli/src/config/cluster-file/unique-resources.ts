import { createLocalError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { parseIdentityPath } from './identity-names.ts';

/** Throws if two declarations name the same resource, in one file or in two. */
export function requireUniqueResources(resources: readonly DeclaredResource[]): void {
  const places = new Map<string, string>();
  // An LDAP mount can tell the spellings of its users and groups apart.
  const caseSensitiveMounts = resources
    .filter(({ path, data }) => path.endsWith('/config') && formatValue(data['case_sensitive_names']) === 'true')
    .map(({ namespace = '', path }) => namespace + path.slice(0, -'config'.length));
  for (const { namespace = '', path, place } of resources) {
    const isExact = caseSensitiveMounts.some((mount) => (namespace + path).startsWith(mount));
    const key = namespace + (isExact ? path : normalizePath(path));
    const first = places.get(key);
    if (first !== undefined) throw createLocalError(`${place}: ${namespace}${path} is already declared at ${first}`);
    places.set(key, place);
  }
}

/** The server ignores the letter case in the names of policies, identities, and the roles and users of auth methods. */
const caseInsensitivePath = /^(?:sys\/policies\/acl|auth(?!\/token\/))\//;

/** Returns the same path for every spelling of a resource. */
export function normalizePath(given: string): string {
  const path = given.replace(/^sys\/policy\//, 'sys/policies/acl/');
  if (parseIdentityPath(path) !== undefined) return path.toLowerCase();
  return caseInsensitivePath.test(path) ? path.replace(/(?<=^|\/)[^/]+$/, (name) => name.toLowerCase()) : path;
}

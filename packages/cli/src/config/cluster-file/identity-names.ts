// Entities, groups and MFA methods can have any text as their name, including text that a path cannot carry.
import type { JsonObject } from '@lockstep/client/client';
import type { ApiClient } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';

export type IdentityKind = 'entity' | 'group';

/** The server's limit for one segment of a path. */
const segmentBytesMax = 512;

/** Parses `identity/KIND/name/NAME`. In a plan, all that follows the third slash is the name. */
export function parseIdentityPath(path: string): { readonly kind: IdentityKind; readonly name: string } | undefined {
  const [, kind, name] = /^identity\/(entity|group)\/name\/(.+)$/s.exec(path) ?? [];
  return name === undefined ? undefined : { kind: kind === 'group' ? 'group' : 'entity', name };
}

/** Reports whether a plan's path names an entity or group that a request to this path would not reach. */
export function needsIdentityLookup(path: string): boolean {
  const { name } = parseIdentityPath(path) ?? {};
  return name !== undefined && !isPathSegment(name);
}

/** Returns a valid API path that has the same route as a plan's path. */
export function getRoutePath(path: string): string {
  return needsIdentityLookup(path) ? `identity/${parseIdentityPath(path)?.kind}/name/any` : path;
}

/** Follows the server's `normalizeRequestPath`, which also refuses dot segments in any encoding. */
function isPathSegment(name: string): boolean {
  return (
    !/[/\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]|^(?:\.|%(?:25)*2e){1,2}(?:$|;|%(?:25)*3b)/iu.test(name) &&
    name === name.normalize('NFC') &&
    Buffer.byteLength(name) <= segmentBytesMax
  );
}

/** Reads the entity or group at a plan's path, with its name in the request's body. */
export async function lookUpIdentity(api: ApiClient, path: string): Promise<JsonObject | undefined> {
  const { kind, name } = parseIdentityPath(path) ?? {};
  try {
    const { data } = await api.call('write', `identity/lookup/${kind}`, { name });
    return data?.['id'] === undefined ? undefined : data;
  } catch (error) {
    // The namespace is still to be created.
    if (error instanceof CliError && error.status === 404) return undefined;
    throw error;
  }
}

/**
 * Returns the API path that writes or deletes the resource at a plan's path. For an entity or group whose name a path
 * cannot carry, that is the path of its ID. If it has none yet, it is the path that takes the name in the body.
 */
export async function resolveRequestPath(api: ApiClient, path: string): Promise<string> {
  if (!needsIdentityLookup(path)) return path;
  const { id } = (await lookUpIdentity(api, path)) ?? {};
  return `identity/${parseIdentityPath(path)?.kind}${typeof id === 'string' ? `/id/${id}` : ''}`;
}

/** Writes a name as an item of a list such as `members`. The prefix `./` marks a name that resembles other syntax. */
export function formatNameReference(name: string): string {
  return /^\.\.?\//.test(name) || isIdentityId(name) ? `./${name}` : name;
}

/** Splits an item of a list such as `members` into the number of its leading `../`, and the name. */
export function parseNameReference(reference: string): { readonly levelsUp: number; readonly name: string } {
  const [prefix = '', ancestors = ''] = /^((?:\.\.\/)*)(?:\.\/)?/.exec(reference) ?? [];
  return { levelsUp: ancestors.length / '../'.length, name: reference.slice(prefix.length) };
}

/** Returns whether a member is given by its id, as an ancestor's entity or group is if the caller may not read it. */
export function isIdentityId(reference: string): boolean {
  return /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(reference);
}

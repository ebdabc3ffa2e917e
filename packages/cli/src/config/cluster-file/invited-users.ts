// An entity with an alias at `auth/userpass` also declares its user, if an invitation created that user.
import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField } from '@lockstep/contract/json';
import { createLocalError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { normalizeAliases } from './kinds/identity.ts';
import { normalizePath } from './unique-resources.ts';

/** Returns the path of the user that an invitation would create for a declared entity. */
export function findUserPath(entity: JsonObject): string | undefined {
  const name = normalizeAliases(entity['aliases'])['auth/userpass'];
  return typeof name === 'string' ? `auth/userpass/users/${name.toLowerCase()}` : undefined;
}

/** Reports whether a file that declares a user's entity need not declare the user. */
export const isDeclaredByEntity = (user: JsonObject): boolean => user['invited'] === true && !hasPolicies(user);

export const hasPolicies = (user: JsonObject): boolean => getStringArrayField(user, 'token_policies').length > 0;

/** Throws if `--prune` would keep a user after its removal from the file, because its entity declares it too. */
export function requireRemovableUsers(resources: readonly DeclaredResource[]): void {
  const entities = resources.filter(({ kind, path }) => kind === 'identity' && path.startsWith('identity/entity/'));
  const logins = new Set(entities.map(({ namespace = '', data }) => namespace + (findUserPath(data) ?? '')));
  for (const { namespace = '', path, data, ignored = [], place } of resources) {
    if (!logins.has(namespace + normalizePath(path))) continue;
    const staysInvited = ignored.includes('invited') || !/^(?:false|f|0|)$/i.test(formatValue(data['invited'] ?? ''));
    const policies = [data['token_policies'] ?? data['policies'] ?? []].flat().filter((name) => name !== '');
    if (staysInvited && policies.length === 0)
      throw createLocalError(
        `${place}: ${namespace}${path} would outlast its removal from the file, because its entity keeps an invited user`,
        'Remove invited from the user, or declare only the entity.',
      );
  }
}

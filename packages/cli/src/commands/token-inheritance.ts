import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient, NodeResponse } from '../api.ts';
import { CliError } from '../failure.ts';

/**
 * Returns a warning if a new token has policies beyond its own through its creator's entity, as in Vault.
 *
 * @param api - A client whose responses are not wrapped.
 * @param created - The response that issued the token.
 */
export async function findInheritanceWarning(
  api: ApiClient,
  created: NodeResponse,
  options: { readonly role?: string; readonly orphan?: boolean },
): Promise<string | undefined> {
  const token = created.auth ?? (await lookUpWrappedToken(api, created, options));
  const own = getStringArrayField(token, created.auth === undefined ? 'policies' : 'token_policies');
  const inherited = getStringArrayField(token, 'identity_policies').filter((name) => !own.includes(name));
  if (inherited.length === 0) return undefined;
  const advice =
    options.role === undefined
      ? 'create it again with --orphan'
      : `set orphan=true in auth/token/roles/${options.role}`;
  return (
    `WARNING! The new token shares your entity, so it also has these policies: ${inherited.join(', ')}.\n` +
    `To give it only its own policies, revoke it and ${advice}.\n`
  );
}

/** Looks up the wrapped token or, for a batch token, its parent. Returns nothing if the caller may not. */
async function lookUpWrappedToken(
  api: ApiClient,
  { wrapInfo }: NodeResponse,
  { role, orphan }: { readonly role?: string; readonly orphan?: boolean },
): Promise<JsonObject> {
  if (wrapInfo === undefined) return {};
  const accessor = wrapInfo['wrapped_accessor'] ?? '';
  try {
    if (accessor !== '') return (await api.call('write', 'auth/token/lookup-accessor', { accessor })).data ?? {};
    const isOrphan =
      role === undefined ? orphan : (await api.call('read', `auth/token/roles/${role}`)).data?.['orphan'];
    if (isOrphan === true) return {};
    return { identity_policies: (await api.call('read', 'auth/token/lookup-self')).data?.['identity_policies'] ?? [] };
  } catch (error) {
    if (error instanceof CliError) return {};
    throw error;
  }
}

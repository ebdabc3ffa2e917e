import { LockstepError } from '@lockstep/contract/errors';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import type { IssuedToken, MetaPair } from './facts.generated.ts';
import { displayNameLengthMax } from './limits.ts';

/** Maximum metadata entries per token. Token metadata is copied into every audit record. */
export const metaKeysMax = 64;
/** Maximum length of a metadata key, in characters. */
const metaKeyLengthMax = 128;
/** Maximum length of a metadata value, in characters. */
const metaValueLengthMax = 512;

export function getTokenMetadata(token: IssuedToken): { readonly [key: string]: string } {
  return Object.fromEntries(token.meta.map(({ key, value }) => [key, value]));
}

/**
 * Returns the role and user for which a token was issued, or empty strings. Ignores the metadata that a client can
 * choose: that of a token that it created, and that of a secret ID.
 */
export function getTokenRoleAndUser(
  token: Pick<IssuedToken, 'loginMount' | 'role' | 'path' | 'displayName' | 'meta'>,
): LoginRoleAndUser {
  const { loginMount, role, path, displayName, meta } = token;
  if (loginMount === '') return { role, user: '' };
  const get = (name: string): string | undefined => meta.find(({ key }) => key === name)?.value;
  // The display name is the mount's path, then a hyphen and the auth method's name for the client. AppRole has no name.
  let mountLength = 0;
  while (mountLength < displayName.length && displayName[mountLength] === path['auth/'.length + mountLength])
    mountLength++;
  const name = displayName.slice(mountLength + 1);
  if (name === '') return { role: get('role_name') ?? '', user: '' };
  // A JWT role can map claims to any key except `role`, so a key alone does not identify the auth method.
  const loginRole = get('role');
  if (loginRole === undefined) return { role: get('cert_name') ?? '', user: get('common_name') ?? name };
  const account = [get('service_account_namespace'), get('service_account_name')];
  const isKubernetes =
    displayName === `${displayName.slice(0, mountLength)}-${account.join('-')}`.slice(0, displayNameLengthMax);
  return { role: loginRole, user: isKubernetes ? account.join('/') : name };
}

/**
 * Returns the role or user from which a token has its policies, or an empty string.
 * Uses its metadata if the login named none.
 */
export function getTokenRole(token: IssuedToken): string {
  if (token.loginMount === '') return token.role;
  if (token.loginRole !== '') return token.loginRole;
  const { role = '', user = '' } = getTokenRoleAndUser(token);
  return role || user;
}

/** Converts token metadata to entries sorted by key. Throws if the metadata exceeds the size limits. */
export function toTokenMetadataPairs(meta: { readonly [key: string]: string }): readonly MetaPair[] {
  const pairs = Object.entries(meta).map(([key, value]) => ({ key, value }));
  if (pairs.length > metaKeysMax)
    throw new LockstepError('invalid-input', `meta must have at most ${metaKeysMax} keys`);
  for (const { key, value } of pairs) {
    if (key === '' || key.length > metaKeyLengthMax)
      throw new LockstepError('invalid-input', `meta: each key must be 1 to ${metaKeyLengthMax} characters long`);
    if (value.length > metaValueLengthMax)
      throw new LockstepError(
        'invalid-input',
        `meta: each value must be at most ${metaValueLengthMax} characters long`,
      );
  }
  return pairs.sort((a, b) => (a.key < b.key ? -1 : 1));
}

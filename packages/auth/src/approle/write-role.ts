import type { Call, Decision } from '@lockstep/contract/engine';
import { requireCidr } from '@lockstep/contract/cidr';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { updateTokenSettings, parseStoredTokenSettings, type TokenSettings } from '@lockstep/contract/token-settings';
import { listLegacyFieldNamesInUse, resolveLegacyFields } from '../roles/legacy-token-fields.ts';
import type { AppRole, AppRoleFact } from './facts.generated.ts';
import { appRoles, requireRole } from './find-role.ts';
import { generateRandomId, hashAppRoleCredential } from './id-hash.ts';
import { roleIdIndexKey, saltStorageKey } from './keys.ts';
import { generatedIdBytes } from './limits.ts';
import type { AppRoleFieldValues } from './role-fields.ts';

/** Size of the secret salt. It is an HMAC-SHA256 key, so it matches the hash output size. */
const saltBytes = 32;

/** Creates a role, or updates the supplied fields of an existing one. */
export function writeRole(
  call: Call,
  fields: AppRoleFieldValues & { readonly role_name: string },
): Decision<AppRoleFact> {
  const name = fields.role_name;
  const before = appRoles.find(call.state, name);
  if (before !== undefined && (fields.local_secret_ids ?? before.hasLocalSecretIds) !== before.hasLocalSecretIds)
    throw fieldError('local_secret_ids', 'can only be modified during role creation');

  const salt = getOrCreateSalt(call);
  const roleId = fields.role_id ?? before?.roleId ?? generateRandomId(call.random, generatedIdBytes);
  if (roleId === '') throw fieldError('role_id', 'must not be empty');
  const roleIdHash = hashAppRoleCredential(salt.value, { scope: 'role', id: roleId });
  const tokenSettings = updateTokenSettings(
    parseStoredTokenSettings(before?.tokenSettings),
    resolveLegacyFields(fields),
  );
  const role: AppRole = {
    name: before?.name ?? name,
    uid: before?.uid ?? call.random(generatedIdBytes).toString('base64url'),
    roleId,
    roleIdHash,
    needsSecretId: fields.bind_secret_id ?? before?.needsSecretId ?? true,
    secretIdBoundCidrs: parseBoundCidrs(fields) ?? before?.secretIdBoundCidrs ?? [],
    secretIdNumUses: fields.secret_id_num_uses ?? before?.secretIdNumUses ?? 0,
    secretIdTtlSeconds: fields.secret_id_ttl ?? before?.secretIdTtlSeconds ?? 0,
    hasLocalSecretIds: fields.local_secret_ids ?? before?.hasLocalSecretIds ?? false,
    importedHmacKey: before?.importedHmacKey ?? '',
    aliasFromMetadata: fields.alias_from_metadata ?? before?.aliasFromMetadata ?? '',
    tokenSettings,
    legacyFieldNames: listLegacyFieldNamesInUse(before?.legacyFieldNames ?? [], fields),
  };
  if (!role.needsSecretId && role.secretIdBoundCidrs.length === 0 && tokenSettings.boundCidrs.length === 0)
    throw new LockstepError('invalid-input', 'at least one constraint should be enabled on the role');
  if (role.aliasFromMetadata !== '') {
    if (!role.needsSecretId) throw fieldError('alias_from_metadata', 'needs bind_secret_id');
  }
  if (before?.roleIdHash !== roleIdHash && call.state.get(roleIdIndexKey(roleIdHash)) !== undefined)
    throw new LockstepError('invalid-input', 'role_id already in use');
  return { facts: [...salt.facts, { type: 'roleWritten', ...role }], reply: buildWarnings(call, tokenSettings) };
}

/** Updates an existing role. Throws `not-found` if it does not exist. */
export function updateRole(
  call: Call,
  fields: AppRoleFieldValues & { readonly role_name: string },
): Decision<AppRoleFact> {
  requireRole(call.state, fields.role_name);
  return writeRole(call, fields);
}

function getOrCreateSalt(call: Call): {
  readonly value: Uint8Array;
  readonly facts: readonly AppRoleFact[];
} {
  const known = call.state.get(saltStorageKey);
  if (known !== undefined) return { value: known, facts: [] };
  const salt = call.random(saltBytes);
  return { value: salt, facts: [{ type: 'saltGenerated', salt }] };
}

function parseBoundCidrs(fields: AppRoleFieldValues): readonly string[] | undefined {
  const given = fields.secret_id_bound_cidrs ?? fields.bound_cidr_list;
  return given?.map((cidr) => requireCidr('secret_id_bound_cidrs', cidr));
}

function buildWarnings(call: Call, { maxTtlSeconds }: TokenSettings): { readonly warnings?: readonly string[] } {
  if (maxTtlSeconds <= call.mount.maxLeaseTtlSeconds) return {};
  return {
    warnings: [
      "token_max_ttl is greater than the backend mount's maximum TTL value; issued tokens' max TTL value will be truncated",
    ],
  };
}

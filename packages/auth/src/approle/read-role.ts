import type { Call, Decision } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { parseStoredTokenSettings } from '@lockstep/contract/token-settings';
import { formatTokenSettingsWithLegacyNames } from '../roles/legacy-token-fields.ts';
import type { AppRole, AppRoleFact } from './facts.generated.ts';
import { appRoles } from './find-role.ts';

interface RoleNameFields {
  readonly role_name: string;
}

export function readRole(call: Call, { role_name }: RoleNameFields): Decision<AppRoleFact> {
  return { reply: { data: formatRole(appRoles.require(call.state, role_name)) } };
}

/** Reads selected fields of a role, for the per-field endpoints. */
export function readRoleSettings(
  call: Call,
  { role_name }: RoleNameFields,
  names: readonly string[],
): Decision<AppRoleFact> {
  const role = appRoles.require(call.state, role_name);
  const all: JsonObject = {
    ...formatRole(role),
    role_id: role.roleId,
    bound_cidr_list: listOrNull(role.secretIdBoundCidrs),
  };
  const entries = names.filter((name) => all[name] !== undefined).map((name) => [name, all[name]]);
  return { reply: { data: Object.fromEntries(entries) } };
}

function formatRole(role: AppRole): JsonObject {
  return {
    // Vault has no such field.
    ...(role.aliasFromMetadata === '' ? {} : { alias_from_metadata: role.aliasFromMetadata }),
    bind_secret_id: role.needsSecretId,
    local_secret_ids: role.hasLocalSecretIds,
    secret_id_bound_cidrs: listOrNull(role.secretIdBoundCidrs),
    secret_id_num_uses: role.secretIdNumUses,
    secret_id_ttl: role.secretIdTtlSeconds,
    ...formatTokenSettingsWithLegacyNames(parseStoredTokenSettings(role.tokenSettings), role.legacyFieldNames),
  };
}

/** Converts an empty CIDR list to null, as Vault clients expect. */
function listOrNull(list: readonly string[]): readonly string[] | null {
  return list.length === 0 ? null : list;
}

import { requireCidr } from '@lockstep/contract/cidr';
import type { Call, Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, listField, objectListField, textField } from '@lockstep/contract/fields';
import { createImportRoute, type ImportDecision } from '@lockstep/contract/import-route';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { handOverLinks } from '@lockstep/contract/provenance';
import { roleNameField } from '../roles/role-name.ts';
import type { AppRole, AppRoleFact, IssuedSecretId } from './facts.generated.ts';
import { requireRole } from './find-role.ts';
import { findSecretIdByAccessor } from './find-secret-id.ts';
import { hashImportedSecretId, importedHashPrefix } from './id-hash.ts';
import { importMarkerKey, saltStorageKey } from './keys.ts';
import { roleOrSecretIdLengthMax } from './limits.ts';
import { secretIdFields } from './secret-id-fields.ts';

/** Maximum secret IDs imported or removed per request, which keeps the log entry small. */
const secretIdsPerImportMax = 100;

const itemFields = {
  ...secretIdFields,
  hmac: textField({ description: 'Hex HMAC-SHA256 of the secret ID', required: true }),
  accessor: textField({ description: 'Accessor of the secret ID', required: true }),
  created_ms: integerField({ description: 'Creation time in Unix milliseconds', required: true }),
  expires_ms: integerField({ description: 'Expiry time in Unix milliseconds; 0 for none', required: true }),
};
const fields = {
  role_name: roleNameField,
  hmac_secret: secretField(
    textField({
      description: "The role's HMAC key in the source Vault",
      required: true,
      max: roleOrSecretIdLengthMax,
    }),
  ),
  credentials: secretField(
    objectListField({
      description:
        'Secret IDs, each with hmac, accessor, created_ms, expires_ms, the remaining num_uses, and the fields of secret-id',
      max: secretIdsPerImportMax,
      item: itemFields,
      rejectsUnknownFields: true,
    }),
  ),
  removed_accessors: listField({
    description: 'Accessors that the source Vault does not have; imported secret IDs among them are destroyed',
    default: [],
    max: secretIdsPerImportMax,
  }),
};

/** Imports hashed secret IDs. A repeated import can lower a use limit, but never raises one or revives a secret ID. */
export const importSecretIdsRoute: Route<AppRoleFact> = createImportRoute({
  path: 'secret-ids/:role_name',
  issues: 'secret-id',
  rejectsUnknownFields: true,
  restrictedBy: ['role/:role_name/secret-id', 'role/:role_name/custom-secret-id'],
  summary: 'Import hashed secret IDs from the storage of another Vault',
  fields,
  handle: importSecretIds,
});

function importSecretIds(call: Call, request: FieldValues<typeof fields>): ImportDecision<AppRoleFact> {
  const role = requireRole(call.state, request.role_name);
  const live = request.credentials
    .map((item) => parseSecretId(call, role, item))
    .filter(({ expiresMs }) => expiresMs === 0 || expiresMs > call.now);
  const added: IssuedSecretId[] = [];
  let spentCount = 0;
  for (const secretId of live) {
    const stored = findSecretIdByAccessor(call, role, secretId.accessor);
    if (call.state.get(importMarkerKey(secretId.accessor)) === undefined) added.push(secretId);
    else if (stored === undefined) spentCount += 1;
    else if (secretId.numUses > 0 && secretId.numUses < stored.numUses) added.push(secretId);
  }
  const hashes = request.removed_accessors
    .map((accessor) => findSecretIdByAccessor(call, role, accessor)?.hash ?? '')
    .filter((hash) => hash.startsWith(importedHashPrefix));
  const facts: AppRoleFact[] = [];
  if (added.length > 0 && !Secret.fromText(role.importedHmacKey).equals(Secret.fromText(request.hmac_secret)))
    facts.push({ type: 'roleWritten', ...role, importedHmacKey: request.hmac_secret });
  if (hashes.length > 0) facts.push({ type: 'secretIdsDeleted', uid: role.uid, hashes, hasMore: false });
  for (const secretId of added) facts.push({ type: 'secretIdImported', secretId });
  const conflict = `${spentCount} secret IDs were used up or destroyed here, and are not imported again`;
  return { facts, ...(spentCount === 0 ? {} : { conflict }) };
}

function parseSecretId(call: Call, { uid }: AppRole, item: FieldValues<typeof itemFields>): IssuedSecretId {
  const salt = call.state.get(saltStorageKey);
  if (salt === undefined) throw new LockstepError('internal', 'the mount has roles but no salt');
  if (!/^[0-9a-f]{64}$/.test(item.hmac)) throw fieldError('hmac', 'must be 64 lower-case hex digits');
  if (!/^[\w-]{1,64}$/.test(item.accessor)) throw fieldError('accessor', 'must be 1 to 64 letters, digits or hyphens');
  if (item.num_uses === undefined) throw fieldError('num_uses', 'is required');
  for (const name of ['cidr_list', 'token_bound_cidrs'] as const)
    for (const cidr of item[name]) requireCidr(name, cidr);
  if (Number.isNaN(new Date(item.expires_ms).getTime())) throw fieldError('expires_ms', 'must be a valid time');
  return {
    uid,
    hash: hashImportedSecretId(salt, item.hmac),
    accessor: item.accessor,
    createdMs: Math.min(item.created_ms, call.now),
    ttlSeconds: item.ttl ?? 0,
    expiresMs: item.expires_ms,
    numUses: item.num_uses,
    boundCidrs: item.cidr_list,
    tokenBoundCidrs: item.token_bound_cidrs,
    metadata: item.metadata,
    links: handOverLinks(call),
  };
}

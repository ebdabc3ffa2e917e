// Imports connections and static roles with their passwords, without changing or connecting to the database.
import { timingSafeEqual } from 'node:crypto';
import { listAllNames } from '@lockstep/contract/scan-keys';
import { requireOrdinaryRole, usesAdministrator } from '../static-roles/administrator-role.ts';
import type { Call, Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, listField, parseFields, textField } from '@lockstep/contract/fields';
import { createImportRoute, type ImportDecision, replaceField } from '@lockstep/contract/import-route';
import { Secret } from '@lockstep/contract/secret';
import { mapYielding } from '@lockstep/contract/work-budget';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { secretField } from '@lockstep/contract/secret-fields';
import { isSecretSetting } from '@lockstep/database-plugin/secret-settings';
import { connectionFields } from '../connections/connection-fields.ts';
import { findConnection, requireConnection } from '../connections/find-connection.ts';
import { findPasswordInUrl } from '../connections/password-in-url.ts';
import { writeConnection } from '../connections/write-connection.ts';
import { buildCredentialFromSecret } from '../credentials/generate-credential.ts';
import { connectionCodec, type DatabaseFact } from '../facts.generated.ts';
import {
  connectionStorageKey,
  connectionStoragePrefix,
  staticRoleStorageKey,
  staticRoleStoragePrefix,
} from '../keys.ts';
import { findStaticRole } from '../roles/find-role.ts';
import { staticRoleFields, validateStaticRole } from '../static-roles/static-role-routes.ts';
import { getNextRotationMs } from './rotation-plan.ts';

/** Maximum length of an imported password or private key. A 4096-bit RSA key in PEM has about 3,300 characters. */
const importedCredentialLengthMax = 16_384;
/** Maximum passwords whose rotation one request takes over, which bounds the size of its log entry. */
const takeOversPerRequestMax = 1_000;

const connectionImportFields = { ...connectionFields, replace: replaceField };
const staticRoleImportFields = {
  ...staticRoleFields,
  password: secretField(
    textField({
      description: "The account's current password or private key",
      required: true,
      max: importedCredentialLengthMax,
    }),
  ),
  last_rotation_ms: integerField({ description: 'Time of the last rotation in Unix milliseconds', required: true }),
  replace: replaceField,
};
const takeOverFields = {
  static_roles: listField({ description: 'Static roles to take over; all if both lists are omitted' }),
  connections: listField({ description: 'Connections whose root password to take over' }),
};

export const importRoutes: readonly Route<DatabaseFact>[] = [
  createImportRoute({
    path: 'config/:name',
    restrictedBy: ['config/:name'],
    summary: 'Import a connection or its secrets from another Vault, which keeps rotating the root password',
    fields: connectionImportFields,
    handle: importConnection,
  }),
  createImportRoute({
    path: 'static-roles/:name',
    restrictedBy: ['static-roles/:name'],
    summary: 'Import a static role or its password from another Vault, which keeps rotating it',
    fields: staticRoleImportFields,
    handle: importStaticRole,
  }),
  createImportRoute({
    path: 'take-over',
    restrictedBy: [],
    summary: 'Start rotating imported passwords, once the other Vault is stopped or has deleted them',
    fields: takeOverFields,
    handle: takeOver,
  }),
];

const rotatedHereConflict = 'this cluster rotates it, and has another password';

function isSameSecret(one: Uint8Array = new Uint8Array(), other: Uint8Array = new Uint8Array()): boolean {
  return one.length === other.length && timingSafeEqual(one, other);
}

/** Creates a connection. For an existing one, updates only the login and other secret settings. */
async function importConnection(
  call: Call,
  request: FieldValues<typeof connectionImportFields>,
): Promise<ImportDecision<DatabaseFact>> {
  const { name } = request;
  const before = findConnection(call.state, name);
  if (before?.staticRole) return { conflict: rotatedHereConflict };
  const { replace: _, dry_run: __, ...details } = request.details;
  const secrets = Object.entries(details).filter(
    ([setting, value]) =>
      setting === 'username' ||
      isSecretSetting(setting) ||
      (typeof value === 'string' && findPasswordInUrl(value) !== undefined),
  );
  const fields =
    before === undefined
      ? { ...request, details }
      : parseFields(connectionFields, Object.fromEntries(secrets), { name }).values;
  const { facts = [] } = await writeConnection(call, { ...fields, verify_connection: false });
  const written = facts.find((fact) => fact.type === 'connectionWritten');
  if (before !== undefined && written !== undefined) {
    const isSame = isSameSecret(connectionCodec.encode(before), connectionCodec.encode(written));
    if (isSame && before.isRotatedBySource) return {};
    if (!isSame && !before.isRotatedBySource && !request.replace) return { conflict: rotatedHereConflict };
  }
  return { facts: facts.map((fact) => (fact === written ? { ...written, isRotatedBySource: true } : fact)) };
}

/** Creates a static role. For an existing role of the same account, updates only the credential. */
async function importStaticRole(
  call: Call,
  request: FieldValues<typeof staticRoleImportFields>,
): Promise<ImportDecision<DatabaseFact>> {
  const before = findStaticRole(call.state, request.name);
  const imported = await validateStaticRole(call, request, undefined);
  if (before !== undefined) requireOrdinaryRole(call, before);
  if (usesAdministrator(imported, requireConnection(call.state, imported.connection)))
    throw fieldError(
      'username',
      `is the administrator of "${imported.connection}"; create this role after the migration`,
    );
  const secret = Buffer.from(request.password);
  // Rejects a malformed private key, which would make every read of the credential fail.
  buildCredentialFromSecret(imported.credentialType, new Secret(secret));
  const isSameAccount = (['username', 'connection', 'credentialType'] as const).every(
    (field) => before?.[field] === imported[field],
  );
  if (before !== undefined) {
    const isSame = isSameAccount && before.next === undefined && isSameSecret(before.current?.secret, secret);
    if (isSame && before.isRotatedBySource) return {};
    if (!isSame && !before.isRotatedBySource && !request.replace) return { conflict: rotatedHereConflict };
  }
  const role = before !== undefined && isSameAccount ? before : imported;
  const sinceMs = Math.min(request.last_rotation_ms, call.now);
  const current = { rotation: (before?.current?.rotation ?? 0) + 1, username: role.username, secret, sinceMs };
  const rotateAtMs = getNextRotationMs(role, sinceMs);
  return {
    facts: [{ type: 'staticRoleWritten', ...role, current, next: undefined, rotateAtMs, isRotatedBySource: true }],
  };
}

/**
 * Makes this cluster rotate imported passwords. An overdue rotation runs at once, even outside its window, because the
 * source Vault may have made that rotation after the last import.
 */
async function takeOver(
  call: Call,
  request: FieldValues<typeof takeOverFields>,
): Promise<ImportDecision<DatabaseFact>> {
  const isAll = request.static_roles === undefined && request.connections === undefined;
  const select = async (prefix: string, names: readonly string[] = []): Promise<readonly string[]> =>
    isAll ? await listAllNames(call.state, prefix) : names;
  const facts: DatabaseFact[] = [];
  const scanned = ignoreConflicts(call.state, 'only the records that are rewritten must be unchanged');
  await mapYielding(await select(staticRoleStoragePrefix, request.static_roles), (name) => {
    const found = findStaticRole(scanned, name);
    if (found === undefined) throw fieldError('static_roles', `names "${name}", which does not exist`);
    if (!found.isRotatedBySource) return;
    call.state.version(staticRoleStorageKey(name));
    const rotateAtMs = Math.max(found.rotateAtMs, call.now);
    facts.push({ type: 'staticRoleWritten', ...found, rotateAtMs, isRotatedBySource: false });
  });
  await mapYielding(await select(connectionStoragePrefix, request.connections), (name) => {
    const found = findConnection(scanned, name);
    if (found === undefined) throw fieldError('connections', `names "${name}", which does not exist`);
    if (!found.isRotatedBySource) return;
    call.state.version(connectionStorageKey(name));
    facts.push({ type: 'connectionWritten', ...found, isRotatedBySource: false });
  });
  if (facts.length > takeOversPerRequestMax)
    throw fieldError(
      'static_roles',
      `and connections must name at most ${takeOversPerRequestMax} passwords per request`,
    );
  return { facts };
}

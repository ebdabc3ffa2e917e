import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import { listNames, type MigrationContext, runImportStepAndReportFailure } from './migration.ts';
import { getStringField, type MigrationClient } from './migration-client.ts';
import { writeObjectToTarget } from './objects.ts';
import { importMfaSecrets } from './raw/mfa-secrets.ts';

const methods = 'identity/mfa/method';
export const mfaEnforcementsPath = 'identity/mfa/login-enforcement';
const methodFields = [
  'issuer',
  'algorithm',
  'digits',
  'period',
  'skew',
  'key_size',
  'qr_size',
  'max_validation_attempts',
];

/** Imports TOTP methods with their IDs, and login enforcements. Run it after the auth mounts and identities. */
export async function importLoginMfa(migration: MigrationContext): Promise<void> {
  const { from, report } = migration;
  await runImportStepAndReportFailure(report, methods, async () => {
    for (const id of await listNames(from, methods))
      await runImportStepAndReportFailure(report, `${methods}/${id}`, () => importMfaMethod(migration, id));
  });
  await runImportStepAndReportFailure(report, mfaEnforcementsPath, async () => {
    for (const name of await listNames(from, mfaEnforcementsPath)) {
      const path = `${mfaEnforcementsPath}/${name}`;
      await runImportStepAndReportFailure(report, path, async () => {
        const enforcement = await from.request('GET', path);
        if (enforcement !== undefined) await importMfaEnforcement(migration, path, enforcement);
      });
    }
    for (let ancestor = migration.parent, depth = 1; ancestor !== undefined; ancestor = ancestor.parent, depth++)
      for (const name of await listNames(ancestor.from, mfaEnforcementsPath))
        await importInheritedEnforcement(migration, ancestor, { name, copyName: `${name}.ancestor-${depth}` });
  });
}

/** Reports whether a path is that of a copy of an ancestor's enforcement. The source has no object at such a path. */
export function isInheritedEnforcement(path: string): boolean {
  return path.startsWith(`${mfaEnforcementsPath}/`) && /\.ancestor-\d+$/.test(path);
}

/**
 * Creates an enforcement for the auth types that an ancestor's enforcement lists, but that the ancestor has not
 * mounted. The ancestor's copy must omit those types, although they apply to its descendants in the source.
 */
async function importInheritedEnforcement(
  migration: MigrationContext,
  ancestor: MigrationContext,
  { name, copyName }: { readonly name: string; readonly copyName: string },
): Promise<void> {
  const source = (await ancestor.from.request('GET', `${mfaEnforcementsPath}/${name}`)) ?? {};
  const [inherited, own] = await Promise.all([listAuthMounts(ancestor.from), listAuthMounts(migration.from)]);
  const types = getStringArrayField(source, 'auth_method_types').filter(
    (type) => own.some((mount) => mount.type === type) && !inherited.some((mount) => mount.type === type),
  );
  if (types.length === 0) return;
  const enforcement = { mfa_method_ids: getStringArrayField(source, 'mfa_method_ids'), auth_method_types: types };
  await importMfaEnforcement(migration, `${mfaEnforcementsPath}/${copyName}`, enforcement);
}

export async function importMfaMethod(migration: MigrationContext, id: string): Promise<void> {
  const { from, to, report, sourceNamespace = '' } = migration;
  const source = await from.request('GET', `${methods}/${id}`);
  if (source === undefined) return;
  const type = getStringField(source, 'type');
  const path = `${methods}/${type}/${id}`;
  if (type !== 'totp') return report.addFinding(path, 'cannot-move', 'Lockstep supports only TOTP for login MFA');
  // A namespace also lists its ancestors' methods, which the import of the ancestor copies.
  if (getStringField(source, 'namespace_path') === sourceNamespace) {
    const fields = Object.fromEntries(methodFields.map((field) => [field, source[field]]));
    // Only the import route creates a method with a given ID.
    const request: MigrationClient['request'] = (method, target, body, query) =>
      method === 'POST' && target === path
        ? to.request(method, `${methods}/totp/import`, { ...body, method_id: id })
        : to.request(method, target, body, query);
    await writeObjectToTarget(
      { ...migration, to: { ...to, request } },
      {
        path,
        wanted: { ...fields, method_name: getStringField(source, 'name') },
        asRead: (read) => ({ ...read, method_name: read['name'] }),
      },
    );
  }
  if (migration.raw !== undefined) return await importMfaSecrets(migration, migration.raw, id);
  report.addFinding(
    path,
    'cannot-move',
    "Vault does not return the users' MFA secrets: import them with --raw, or enroll the users again here",
  );
}

/** Imports an enforcement, with the target's accessors and identity IDs. */
export async function importMfaEnforcement(
  migration: MigrationContext,
  path: string,
  source: JsonObject,
): Promise<void> {
  const { from, report } = migration;
  const types = getObjectField((await from.request('LIST', methods)) ?? {}, 'key_info') ?? {};
  const methodIds = getStringArrayField(source, 'mfa_method_ids').filter(
    (id) => getStringField(getObjectField(types, id), 'type') === 'totp',
  );
  if (methodIds.length === 0)
    return report.addFinding(path, 'cannot-move', 'it has no TOTP method, and Lockstep supports no other login MFA');
  const wanted = {
    mfa_method_ids: methodIds,
    ...(await mapAuthMounts(migration, path, source)),
    identity_entity_ids: await mapIdentityIds(migration, path, 'entity', source),
    identity_group_ids: await mapIdentityIds(migration, path, 'group', source),
  };
  await writeObjectToTarget(migration, { path, wanted });
}

/** Omits the mounts and types that the target lacks, because it rejects them. */
async function mapAuthMounts(migration: MigrationContext, path: string, source: JsonObject): Promise<JsonObject> {
  const [old, local] = await Promise.all([listAuthMounts(migration.from), listAuthMounts(migration.to)]);
  const accessors = getStringArrayField(source, 'auth_method_accessors');
  const types = getStringArrayField(source, 'auth_method_types');
  const covered = old.filter(({ accessor, type }) => accessors.includes(accessor) || types.includes(type));
  const pairs = covered.map((mount) => ({ mount, copy: local.find((other) => other.path === mount.path) }));
  for (const { mount, copy } of pairs)
    if (copy === undefined && !migration.isDryRun)
      migration.report.addFinding(
        path,
        'incomplete',
        `auth/${mount.path} is not mounted here, so MFA is not required for it`,
      );
  return {
    // List a mount by accessor also if it has another type here, such as `jwt` for `oidc`.
    auth_method_accessors: pairs.flatMap(({ mount, copy }) =>
      copy !== undefined && (accessors.includes(mount.accessor) || !types.includes(copy.type)) ? [copy.accessor] : [],
    ),
    auth_method_types: types.filter((type) => local.some((mount) => mount.type === type)),
  };
}

interface AuthMount {
  readonly path: string;
  readonly type: string;
  readonly accessor: string;
}

async function listAuthMounts(server: MigrationClient): Promise<readonly AuthMount[]> {
  return Object.entries((await server.request('GET', 'sys/auth')) ?? {}).flatMap(([path, info]) =>
    isJsonObject(info)
      ? [{ path, type: getStringField(info, 'type'), accessor: getStringField(info, 'accessor') }]
      : [],
  );
}

async function mapIdentityIds(
  { from, to, report, isDryRun, comparesOnly }: MigrationContext,
  path: string,
  kind: 'entity' | 'group',
  source: JsonObject,
): Promise<readonly string[]> {
  const ids: string[] = [];
  for (const id of getStringArrayField(source, `identity_${kind}_ids`)) {
    const name = getStringField(await from.request('GET', `identity/${kind}/id/${id}`), 'name');
    // Vault keeps the IDs of deleted entities and groups in an enforcement.
    if (name === '') continue;
    const copy = await to.request('GET', `identity/${kind}/name/${name}`);
    if (copy !== undefined) ids.push(getStringField(copy, 'id'));
    else if (!isDryRun || comparesOnly === true)
      report.addFinding(path, 'cannot-move', `the ${kind} "${name}" is missing here, so MFA is not required for it`);
  }
  return ids;
}

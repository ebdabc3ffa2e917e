import type { JsonObject } from '@lockstep/client/client';
import { getObjectArrayField, getStringArrayField } from '@lockstep/contract/json';
import { diffFields } from '@lockstep/reports/diff-fields';
import { reportIdentityDifferences } from './compare-identity.ts';
import { importReportFindingsMax } from './limits.ts';
import { importMfaEnforcement, importMfaMethod, mfaEnforcementsPath } from './login-mfa.ts';
import { normalizeAuthType } from './kinds.ts';
import { type MigrationContext, listNames, reportUnenforcedRestriction, type Mount } from './migration.ts';
import { isBuiltIn } from './mount-support.ts';
import { isEmpty, importObjects } from './objects.ts';
import { reportIneffectiveDenyRules, importPolicies } from './policies.ts';
import { ImportReport } from './report.ts';
import { importSourceDeletions } from './source-deletions.ts';
import { ResponseError, type MigrationClient, getStringField } from './migration-client.ts';

/**
 * Fields to ignore when comparing the source Vault with Lockstep. They either do not restrict access or were already
 * verified when they were copied.
 */
const exemptFields = {
  tuning: [
    'description',
    'options',
    'force_no_cache',
    'listing_visibility',
    'plugin_version',
    'audit_non_hmac_request_keys',
    'audit_non_hmac_response_keys',
    'passthrough_request_headers',
    'allowed_response_headers',
  ],
  quota: ['inheritable'],
  certConfig: ['ocsp_cache_size', 'role_cache_size', 'disable_binding'],
  transitKey: ['keys', 'latest_version', 'backup_info', 'restore_info'],
  issuer: [
    'issuer_id',
    'issuer_name',
    'key_id',
    'certificate',
    'ca_chain',
    'manual_chain',
    'revocation_signature_algorithm',
    'revoked',
    'revocation_time',
    'revocation_time_rfc3339',
  ],
} as const;

/**
 * Reports each security restriction that the source Vault applies to a mount and that Lockstep would not enforce after
 * taking it over. Also reports restrictions that cannot be read. Changes nothing.
 */
export async function checkMountRestrictionsPreserved(migration: MigrationContext, mount: Mount): Promise<void> {
  await reportSentinelPolicies(migration);
  await checkQuotas(migration, mount);
  await compareAt(migration, `sys/mounts/${mount.path}tune`, exemptFields.tuning);
  if (mount.info['seal_wrap'] === true)
    reportUnenforcedRestriction(migration, mount.path, 'seal_wrap is not imported', ['seal_wrap']);
  await compareEngineSettings(migration, mount);
  await checkImported(migration, 'sys/policies', importPolicies);
  await checkImported(migration, 'sys/import/objects', importSourceDeletions);
  if (!mount.path.startsWith('auth/')) return;
  const { renamedPolicies = [] } = migration;
  if (!isBuiltIn(mount) && renamedPolicies.length > 0)
    reportUnenforcedRestriction(
      migration,
      `${mount.path}policies`,
      `a plugin's roles keep the source's policy names, and would grant this cluster's: ${renamedPolicies.join(', ')}`,
    );
  await checkLoginMfa(migration, mount);
  await reportIneffectiveDenyRules(migration, mount);
  await checkImported(migration, 'auth/token/roles', (dry) =>
    importObjects(dry, 'auth/token/', { path: 'roles', is: 'many' }),
  );
  await checkLockedUsers(migration, mount);
  await failClosed(migration, 'identity', () => reportIdentityDifferences(migration, mount));
}

/** Reports the source Vault's Sentinel policies, which Lockstep does not support. */
export async function reportSentinelPolicies(migration: MigrationContext): Promise<void> {
  for (const list of ['sys/policies/egp', 'sys/policies/rgp'])
    await eachObject(migration, list, (path) =>
      reportUnenforcedRestriction(migration, path, 'Lockstep has no Sentinel policies'),
    );
}

/** Reports the login enforcements that may apply to an auth mount, unless they and their methods were imported. */
async function checkLoginMfa(migration: MigrationContext, mount: Mount): Promise<void> {
  await eachObject(migration, mfaEnforcementsPath, async (path, enforcement) => {
    if (!mayApply(enforcement, mount)) return;
    await checkImported(migration, path, async (dry) => {
      await importMfaEnforcement(dry, path, enforcement);
      for (const id of getStringArrayField(enforcement, 'mfa_method_ids')) await importMfaMethod(dry, id);
    });
  });
}

/**
 * Returns whether a login MFA rule may apply to a mount. A rule that names an entity or group applies to every auth
 * method.
 */
function mayApply(enforcement: JsonObject, { type, info }: Mount): boolean {
  return (
    getStringArrayField(enforcement, 'auth_method_accessors').includes(getStringField(info, 'accessor')) ||
    getStringArrayField(enforcement, 'auth_method_types').map(normalizeAuthType).includes(normalizeAuthType(type)) ||
    !isEmpty(enforcement['identity_entity_ids']) ||
    !isEmpty(enforcement['identity_group_ids'])
  );
}

async function checkQuotas(migration: MigrationContext, mount: Mount): Promise<void> {
  // Only the source's root namespace lists quotas. Its import reports them.
  if ((migration.sourceNamespace ?? '') !== '') return;
  for (const list of ['sys/quotas/rate-limit', 'sys/quotas/lease-count'])
    await eachObject(migration, list, async (path, quota) => {
      const scope = getStringField(quota, 'path');
      if (mount.path.startsWith(scope) || scope.startsWith(mount.path))
        await compareAt(migration, path, exemptFields.quota);
    });
}

async function checkLockedUsers(migration: MigrationContext, { info }: Mount): Promise<void> {
  const path = 'sys/locked-users';
  await failClosed(migration, path, async () => {
    const isLocked = getObjectArrayField(await migration.from.request('GET', path), 'by_namespace')
      .flatMap((namespace) => getObjectArrayField(namespace, 'mount_accessors'))
      .some((entry) => entry['mount_accessor'] === info['accessor'] && !isEmpty(entry['alias_identifiers']));
    if (isLocked)
      reportUnenforcedRestriction(
        migration,
        path,
        'locked users could log in here: wait, or unlock them in the source Vault',
      );
  });
}

/**
 * Compares a mount's engine settings between the source and the target. Covers only the settings that the importer does
 * not copy or update.
 */
export async function compareEngineSettings(migration: MigrationContext, { path, type }: Mount): Promise<void> {
  await failClosed(migration, path, async () => {
    if (type === 'cert') await compareAt(migration, `${path}config`, exemptFields.certConfig);
    if (type === 'transit') {
      await compareAt(migration, `${path}config/keys`);
      // With `--raw`, a key's settings are copied with it.
      for (const name of migration.raw === undefined ? await listNames(migration.to, `${path}keys`) : []) {
        const key = `${path}keys/${name}`;
        const [old, local] = await readBoth(migration, key);
        compare(migration, key, { old, local }, exemptFields.transitKey);
      }
    }
    if (type !== 'pki') return;
    const acme = `${path}config/acme`;
    if ((await migration.to.request('GET', acme))?.['enabled'] === true) await compareAt(migration, acme);
    const issuers = await readIssuers(migration.from, path);
    for (const [certificate, local] of await readIssuers(migration.to, path)) {
      const name = getStringField(local, 'issuer_name') || getStringField(local, 'issuer_id');
      compare(migration, `${path}issuer/${name}`, { old: issuers.get(certificate), local }, exemptFields.issuer);
    }
  });
}

/** Returns issuers by certificate, because their ids differ between the servers. */
async function readIssuers(server: MigrationClient, mount: string): Promise<ReadonlyMap<string, JsonObject>> {
  const issuers = new Map<string, JsonObject>();
  for (const id of await listNames(server, `${mount}issuers`)) {
    const issuer = await server.request('GET', `${mount}issuer/${id}`);
    issuers.set(getStringField(issuer, 'certificate').trim(), {
      ...issuer,
      usage: getStringField(issuer, 'usage').split(','),
    });
  }
  return issuers;
}

/** Runs one import step as a dry run, and reports every object that is missing or different on the target cluster. */
async function checkImported(
  migration: MigrationContext,
  list: string,
  run: (dry: MigrationContext) => Promise<void>,
): Promise<void> {
  const report = new ImportReport(() => {});
  const dry = { isDryRun: true, comparesOnly: true, overwrites: false, replaces: false, onRead: () => {} };
  await failClosed(migration, list, () => run({ ...migration, ...dry, report }));
  for (const { path, kind, reason } of report.findings)
    if (kind === 'widens') migration.report.addFinding(path, kind, reason);
    else if (kind !== 'incomplete') reportUnenforcedRestriction(migration, path, reason);
  if (report.findings.length === importReportFindingsMax)
    reportUnenforcedRestriction(migration, list, 'there are too many findings to check');
}

async function compareAt(migration: MigrationContext, path: string, exempt: readonly string[] = []): Promise<void> {
  await failClosed(migration, path, async () => {
    const [old, local] = await readBoth(migration, path);
    if (old !== undefined) compare(migration, path, { old, local }, exempt);
  });
}

async function readBoth({ from, to }: MigrationContext, path: string): Promise<readonly (JsonObject | undefined)[]> {
  return await Promise.all([from.request('GET', path), to.request('GET', path)]);
}

function compare(
  migration: MigrationContext,
  path: string,
  { old, local = {} }: { readonly old: JsonObject | undefined; readonly local: JsonObject | undefined },
  exempt: readonly string[],
): void {
  if (old === undefined)
    return reportUnenforcedRestriction(migration, path, 'the source Vault does not have it: delete it here');
  const lost = diffFields(local, old).filter(
    ({ field, now, wanted: desired }) => !exempt.includes(field) && !(isEmpty(now) && isEmpty(desired)),
  );
  if (lost.length === 0) return;
  const settings = lost.map(({ field, wanted: desired }) => `${field}=${JSON.stringify(desired)}`);
  const fields = lost.map(({ field }) => field);
  reportUnenforcedRestriction(migration, path, `set these here as in the source Vault: ${settings.join(' ')}`, fields);
}

async function eachObject(
  migration: MigrationContext,
  list: string,
  check: (path: string, object: JsonObject) => void | Promise<void>,
): Promise<void> {
  await failClosed(migration, list, async () => {
    for (const name of await listNames(migration.from, list)) {
      const object = await migration.from.request('GET', `${list}/${name}`);
      if (object !== undefined) await check(`${list}/${name}`, object);
    }
  });
}

async function failClosed(migration: MigrationContext, path: string, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (error) {
    if (!(error instanceof ResponseError)) throw error;
    reportUnenforcedRestriction(migration, path, `it could not be checked for restrictions: ${error.message}`);
  }
}

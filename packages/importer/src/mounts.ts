import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { isBuiltInMountType } from '@lockstep/reports/mount-type';
import { awaitsTakeOverOption } from '@lockstep/contract/take-over';
import { isSecretField } from '@lockstep/contract/secret-fields';
import { importIssuers, importTransitKeys } from './keys.ts';
import { importableObjectsByAuthType, importableObjectsByEngineType, normalizeAuthType } from './kinds.ts';
import { importKvSecrets } from './kv-secrets.ts';
import { type MigrationContext, runImportStepAndReportFailure, type Mount } from './migration.ts';
import { recordMountOrigin, reportMoveAfterSwitch } from './mount-origins.ts';
import { checkMountSupport, isAwaitingTakeOver, needsTakeOver } from './mount-support.ts';
import { importObjects } from './objects.ts';
import { openRawMountCopier } from './raw/mount-copier.ts';
import { readBackendUuid } from './raw/backend-uuid.ts';
import { getStringField } from './migration-client.ts';
import { advanceMountState, type MountState, readMountState } from './records.ts';
import { loadEngines } from './load-engines.ts';

export async function listSourceMounts(
  { from, report }: MigrationContext,
  only: string | undefined,
): Promise<readonly Mount[]> {
  const desired = only === undefined ? undefined : `${only.replace(/^\/+|\/+$/g, '')}/`;
  const source = [
    ...parseMounts(await from.request('GET', 'sys/auth'), 'auth/'),
    ...parseMounts(await from.request('GET', 'sys/mounts'), ''),
  ].filter(({ path, type }) => !isBuiltInMountType(type) && (desired === undefined || path === desired));
  if (desired !== undefined && source.length === 0)
    report.addFinding(desired, 'failed', 'the source Vault has no mount there');
  return source;
}

/** Returns the target's mounts by path. */
export async function listTargetMounts({ to }: MigrationContext): Promise<ReadonlyMap<string, Mount>> {
  return new Map(
    [
      ...parseMounts(await to.request('GET', 'sys/auth'), 'auth/'),
      ...parseMounts(await to.request('GET', 'sys/mounts'), ''),
    ].map((mount) => [mount.path, mount]),
  );
}

/**
 * Imports secrets engines and auth methods with their contents. `only` restricts this to one mount. A switched mount is
 * never imported, and a reverted one only if `only` names it.
 */
export async function importMounts(migration: MigrationContext, only: string | undefined): Promise<void> {
  const { to, report } = migration;
  for (const mount of await listSourceMounts(migration, only))
    await runImportStepAndReportFailure(report, mount.path, async () => {
      const state = await readMountState(to, mount.path);
      await reportMountSupport(migration, mount, state);
      if (state === 'switched') return reportSwitchedMount(migration, mount.path, only !== undefined);
      if (state === 'reverted' && only === undefined) return reportRevertedMount(migration, mount.path);
      if (only === undefined && (await reportMoveAfterSwitch(migration, mount))) return;
      await copyMount(migration, mount);
    });
}

/** Adds a mount to the check that a dry run prints. */
export async function reportMountSupport(migration: MigrationContext, mount: Mount, state: MountState): Promise<void> {
  if (!migration.isDryRun) return;
  const support = await checkMountSupport(migration, mount);
  const isDone = state === 'switched' && !isAwaitingTakeOver((await listTargetMounts(migration)).get(mount.path));
  migration.report.addMount(isDone ? { ...support, next: 'none: it is switched' } : support);
}

/** Reports that a command has skipped a switched mount. That is a failure if the command named the mount. */
export function reportSwitchedMount({ report }: MigrationContext, path: string, isNamed: boolean): void {
  if (isNamed) report.addFinding(path, 'failed', 'it is switched; to copy or forward it again, revert it first');
  else report.addFinding(path, 'skipped', 'it is switched');
}

export function reportRevertedMount({ report }: MigrationContext, path: string): void {
  report.addFinding(
    path,
    'skipped',
    'it is reverted, and may have changes that the source Vault lacks; name it with --mount',
  );
}

/** Copies a mount, whatever its state. */
export async function copyMount(migration: MigrationContext, mount: Mount): Promise<void> {
  const ensureMount = (): Promise<boolean> => ensureTargetMount(migration, mount);
  // Do not read the storage of a mount that cannot move.
  const isReady = (await checkMountSupport(migration, mount)).is_ready;
  const copier = isReady ? await openRawMountCopier(migration, mount) : undefined;
  if (copier !== undefined) await copier.copy(migration, { isSwitching: false, ensureMount });
  else if (await ensureMount()) await importMountContent(migration, mount);
}

export function parseMounts(listed: JsonObject | undefined, prefix: string): readonly Mount[] {
  return Object.entries(listed ?? {}).flatMap(([path, info]) => {
    if (!path.endsWith('/') || typeof info !== 'object' || info === null) return [];
    const type = getStringField(info as JsonObject, 'type');
    return [{ path: `${prefix}${path}`, type: type === 'generic' ? 'kv' : type, info: info as JsonObject }];
  });
}

/**
 * Creates the mount on the target if needed. Returns false if its type is unsupported or conflicts with an existing
 * mount.
 */
export async function ensureTargetMount(migration: MigrationContext, mount: Mount): Promise<boolean> {
  const { to, report, isDryRun } = migration;
  const { path, type, info } = mount;
  const isLogin = path.startsWith('auth/');
  const support = await checkMountSupport(migration, mount);
  if (!support.is_ready) {
    report.addFinding(path, 'cannot-move', support.next);
    return false;
  }
  const target = (await listTargetMounts(migration)).get(path);
  if (target !== undefined && (target.type !== type || getKvVersion(target) !== getKvVersion(mount))) {
    report.addFinding(path, 'differs', `there is another mount here, of type ${target.type}`);
    return false;
  }
  const isStaged = migration.raw !== undefined && needsTakeOver(mount);
  if (isStaged && target !== undefined && !isAwaitingTakeOver(target)) {
    report.addFinding(path, 'differs', 'it already runs here, so it cannot receive leases; disable it here first');
    return false;
  }
  if (!isDryRun) await advanceMountState(to, path, 'copied');
  await recordMountOrigin(migration, mount);
  if (target !== undefined) return true;
  // A switched mount that does not exist was disabled or moved here.
  if ((await readMountState(to, path)) === 'switched') return false;
  const config = (info['config'] ?? {}) as JsonObject;
  const auditKeys = await selectAuditNonHmacKeys(report, mount, config);
  if (isDryRun) return true;
  const { default_lease_ttl, max_lease_ttl } = config;
  const plugin = support.support === 'plugin' && {
    plugin_version: support.plugin.version,
    plugin_backend_uuid: await readBackendUuid(migration, mount),
  };
  const stagedOptions = { ...(plugin && getObjectField(info, 'options')), [awaitsTakeOverOption]: 'true' };
  await to.request('POST', isLogin ? `sys/${path.slice(0, -1)}` : `sys/mounts/${path.slice(0, -1)}`, {
    type,
    description: info['description'] ?? '',
    config: { default_lease_ttl: default_lease_ttl ?? 0, max_lease_ttl: max_lease_ttl ?? 0, ...auditKeys, ...plugin },
    ...(type === 'kv' ? { options: { version: getKvVersion(mount) } } : {}),
    ...(isStaged ? { options: stagedOptions } : {}),
  });
  return true;
}

export function getKvVersion({ type, info }: Mount): string {
  return type === 'kv' ? getStringField(info['options'] as JsonObject | null, 'version') || '1' : '';
}

async function importMountContent(migration: MigrationContext, mount: Mount): Promise<void> {
  const { path, type } = mount;
  if (path.startsWith('auth/')) {
    for (const kind of importableObjectsByAuthType[normalizeAuthType(type)] ?? [])
      await runImportStepAndReportFailure(migration.report, `${path}${kind.path}`, () =>
        importObjects(migration, path, kind),
      );
    return;
  }
  if (type === 'kv') return await importKvSecrets(migration, path, getKvVersion(mount) === '2');
  if (type === 'transit') return await importTransitKeys(migration, path);
  if (type === 'totp' || type === 'ssh')
    migration.report.addFinding(
      path,
      'cannot-move',
      "its keys can't be exported: import it with --raw, or leave it forwarded",
    );
  if (type === 'pki')
    await runImportStepAndReportFailure(migration.report, `${path}issuers`, () => importIssuers(migration, path));
  for (const kind of importableObjectsByEngineType[type] ?? [])
    await runImportStepAndReportFailure(migration.report, `${path}${kind.path}`, () =>
      importObjects(migration, path, kind),
    );
}

/**
 * Returns the mount's `audit_non_hmac_*` settings with the names of secret fields removed. Lists the removed names in
 * the import report.
 */
async function selectAuditNonHmacKeys(
  report: MigrationContext['report'],
  mount: { readonly path: string; readonly type: string },
  config: JsonObject,
): Promise<JsonObject> {
  const names = ['audit_non_hmac_request_keys', 'audit_non_hmac_response_keys'].filter((name) => name in config);
  if (names.length === 0) return {};
  const engines = await loadEngines();
  const engineClass = mount.path.startsWith('auth/') ? 'auth' : 'secret';
  const engine = engines.find((one) => one.class === engineClass && one.kind === mount.type) ?? {};
  const settings = names.flatMap((name) => {
    const keys = config[name];
    if (!Array.isArray(keys)) return [];
    const secret = keys.map(String).filter((key) => isSecretField(engine, key));
    if (secret.length > 0)
      report.addFinding(mount.path, 'incomplete', `${name} omits these secret fields: ${secret.join(', ')}`);
    return [[name, keys.filter((key) => !secret.includes(key))]];
  });
  return Object.fromEntries(settings);
}

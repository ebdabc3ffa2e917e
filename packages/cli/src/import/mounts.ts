import type { JsonObject } from '@lockstep/client/client';
import { isBuiltInMountType } from '../declarative/list-resources.ts';
import { importIssuers, importTransitKeys } from './keys.ts';
import { importableObjectsByAuthType, importableObjectsByEngineType, normalizeAuthType } from './kinds.ts';
import { importKvSecrets } from './kv-secrets.ts';
import { type MigrationContext, runImportStepAndReportFailure } from './migration.ts';
import { importObjects } from './objects.ts';
import { openRawMountCopier } from './raw/mount-copier.ts';
import { getStringField } from './migration-client.ts';
import { selectAuditNonHmacKeys } from './audit-keys.ts';

export interface Mount {
  /** The mount path, with a trailing slash. Auth methods have the `auth/` prefix. */
  readonly path: string;
  readonly type: string;
  readonly info: JsonObject;
}

/** Configures the target to forward requests for the source's mounts. `only` restricts this to one mount. */
export async function forwardMountsToSourceVault(migration: MigrationContext, only: string | undefined): Promise<void> {
  for (const { path } of await listSourceMounts(migration, only)) {
    if (!migration.isDryRun) await migration.to.request('POST', `sys/forwarding/mounts/${path.slice(0, -1)}`, {});
    migration.report.count('forwarded mounts', 'moved');
  }
}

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

/** Imports secrets engines and auth methods with their contents. `only` restricts this to one mount. */
export async function importMounts(migration: MigrationContext, only: string | undefined): Promise<void> {
  const source = await listSourceMounts(migration, only);
  const target = await listTargetMounts(migration);
  for (const mount of source)
    await runImportStepAndReportFailure(migration.report, mount.path, async () => {
      const ensureMount = (): Promise<boolean> => ensureTargetMount(migration, mount, target.get(mount.path));
      const copier = await openRawMountCopier(migration, mount);
      if (copier !== undefined) await copier.copy(migration, { isSwitching: false, ensureMount });
      else if (await ensureMount()) await importMountContent(migration, mount);
    });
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
export async function ensureTargetMount(
  { to, report, isDryRun }: MigrationContext,
  mount: Mount,
  target: Mount | undefined,
): Promise<boolean> {
  const { path, type, info } = mount;
  const isLogin = path.startsWith('auth/');
  const isKnown = isLogin
    ? normalizeAuthType(type) in importableObjectsByAuthType
    : ['kv', 'transit', 'totp'].includes(type) || type in importableObjectsByEngineType;
  if (!isKnown) {
    report.addFinding(path, 'cannot-move', `Lockstep has no engine "${type}": leave the mount forwarded`);
    return false;
  }
  if (target !== undefined) {
    if (target.type === type && getKvVersion(target) === getKvVersion(mount)) return true;
    report.addFinding(path, 'differs', `there is another mount here, of type ${target.type}`);
    return false;
  }
  const config = (info['config'] ?? {}) as JsonObject;
  const auditKeys = await selectAuditNonHmacKeys(report, mount, config);
  if (isDryRun) return true;
  const { default_lease_ttl, max_lease_ttl } = config;
  await to.request('POST', isLogin ? `sys/${path.slice(0, -1)}` : `sys/mounts/${path.slice(0, -1)}`, {
    type,
    description: info['description'] ?? '',
    config: { default_lease_ttl: default_lease_ttl ?? 0, max_lease_ttl: max_lease_ttl ?? 0, ...auditKeys },
    ...(type === 'kv' ? { options: { version: getKvVersion(mount) } } : {}),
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

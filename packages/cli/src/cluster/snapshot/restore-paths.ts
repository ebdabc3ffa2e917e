import { getObjectField } from '@lockstep/contract/json';
import {
  importableObjectsByAuthType,
  importableObjectsByEngineType,
  normalizeAuthType,
} from '@lockstep/importer/kinds';
import { isJsonEqual, importKvV1Secret, walkSecrets } from '@lockstep/importer/kv-secrets';
import { importConcurrencyDefault } from '@lockstep/importer/limits';
import {
  forEachConcurrently,
  type MigrationContext,
  runImportStepAndReportFailure,
  type Mount,
} from '@lockstep/importer/migration';
import { ResponseError, type MigrationClient } from '@lockstep/importer/migration-client';
import { parseMounts, getKvVersion } from '@lockstep/importer/mounts';
import { importObject, importObjects } from '@lockstep/importer/objects';
import { importPolicy } from '@lockstep/importer/policies';
import { ImportReport } from '@lockstep/importer/report';
import { selectServingNode } from '../../connection/api.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../../program/failure.ts';
import type { ClientSettings } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { type UnsealMethod, withRestoredNode } from './temporary-node.ts';
import { createClientFromSettings } from '../../api/import/create-client.ts';

export interface RestorePathsOptions {
  readonly file: string;
  readonly opener: UnsealMethod;
  readonly paths: readonly string[];
  readonly isDryRun: boolean;
  readonly overwrites: boolean;
}

/** Restores selected paths from a snapshot into the cluster, with the permissions of the token in `settings`. */
export async function restorePaths(
  terminal: Terminal,
  settings: ClientSettings,
  options: RestorePathsOptions,
): Promise<ImportReport> {
  const to = createClientFromSettings(await selectServingNode(settings), 'LOCKSTEP_TOKEN');
  const report = new ImportReport((line) => terminal.printError(`${line}\n`));
  // Validate the token before prompting for key shares.
  if ((await to.request('GET', 'auth/token/lookup-self').catch(rethrowTokenError)) === undefined)
    throw new CliError(
      remoteErrorExitCode,
      `the cluster has no namespace ${settings.namespace}`,
      'Create it with lockstep namespace create, and enable its mounts.',
    );
  await withRestoredNode(terminal, options, async (temporarySettings) => {
    const from = createClientFromSettings({ ...temporarySettings, namespace: settings.namespace }, 'LOCKSTEP_TOKEN');
    if ((await from.request('GET', 'sys/mounts')) === undefined)
      throw createLocalError(`the snapshot has no namespace ${settings.namespace}`);
    const { isDryRun, overwrites } = options;
    const rest = { parallel: importConcurrencyDefault, trustsTimestamps: false, given: new Map(), getTimeMs: Date.now };
    const migration: MigrationContext = { from, to, report, isDryRun, overwrites, ...rest };
    for (const path of options.paths)
      await runImportStepAndReportFailure(report, path, () => restorePath(migration, path.replace(/^\/+/, '')));
  });
  return report;
}

function rethrowTokenError(error: unknown): never {
  if (error instanceof ResponseError)
    throw new CliError(remoteErrorExitCode, `the cluster refuses the token: ${error.message}`);
  throw error;
}

const notInSnapshot = 'it did not exist or was deleted when the snapshot was saved';

/** Restores one secret, policy, role or configuration, or everything under a path that ends with a slash. */
async function restorePath(migration: MigrationContext, path: string): Promise<void> {
  if (/^sys\/policies\/(acl|password)\/[^/]+$/.test(path)) {
    await requireReadable(migration.to, path);
    if (!(await importPolicy(migration, path))) migration.report.addFinding(path, 'cannot-move', notInSnapshot);
    return;
  }
  const mount = await findMount(migration.from, path);
  const relativePath = path.slice(mount?.path.length);
  if (mount?.type === 'kv') return await restoreSecrets(migration, mount, relativePath);
  const kinds =
    mount?.path.startsWith('auth/') === true
      ? importableObjectsByAuthType[normalizeAuthType(mount.type)]
      : importableObjectsByEngineType[mount?.type ?? ''];
  const kind = kinds?.find((item) =>
    item.is === 'one' ? relativePath === item.path : relativePath.startsWith(`${item.path}/`),
  );
  if (mount === undefined || kind === undefined)
    throw createLocalError(
      `${path} can't be restored by itself`,
      'Specify a kv secret, a policy (sys/policies/acl/NAME), a role or a configuration (pki/roles/NAME, auth/approle/role/NAME). Select a namespace with --namespace, not in the path.',
    );
  await requireReadable(migration.to, path);
  if (path.endsWith('/')) return await importObjects(migration, mount.path, kind);
  if ((await migration.from.request('GET', path)) === undefined)
    return migration.report.addFinding(path, 'cannot-move', notInSnapshot);
  await importObject(migration, path, kind);
}

async function findMount(from: MigrationClient, path: string): Promise<Mount | undefined> {
  const all = [
    ...parseMounts(await from.request('GET', 'sys/auth'), 'auth/'),
    ...parseMounts(await from.request('GET', 'sys/mounts'), ''),
  ];
  return all.find((mount) => path.startsWith(mount.path));
}

async function restoreSecrets(migration: MigrationContext, mount: Mount, relativePath: string): Promise<void> {
  const isVersioned = getKvVersion(mount) === '2';
  const isFolder = relativePath === '' || relativePath.endsWith('/');
  const secrets = isFolder
    ? walkSecrets(migration.from, `${mount.path}${isVersioned ? 'metadata/' : ''}`, relativePath)
    : [{ path: relativePath }];
  await forEachConcurrently(migration, secrets, {
    pathOf: ({ path }) => `${mount.path}${path}`,
    move: async ({ path }) => {
      await requireReadable(migration.to, `${mount.path}${isVersioned ? 'data/' : ''}${path}`);
      if (isVersioned) await restoreNewest(migration, mount.path, path);
      else if ((await migration.from.request('GET', `${mount.path}${path}`)) === undefined)
        migration.report.addFinding(`${mount.path}${path}`, 'cannot-move', notInSnapshot);
      else await importKvV1Secret(migration, mount.path, path);
    },
  });
}

/** Restores a secret's latest value and references as a new version. Check-and-set protects concurrent writes. */
async function restoreNewest(
  { from, to, report, isDryRun }: MigrationContext,
  mount: string,
  path: string,
): Promise<void> {
  const at = `${mount}data/${path}`;
  const name = `${mount}${path}`;
  const saved = await from.request('GET', at, undefined, { references: true });
  const data = saved?.['data'];
  if (data === undefined || data === null) return report.addFinding(name, 'cannot-move', notInSnapshot);
  const references = getObjectField(saved ?? {}, 'references') ?? {};
  // A policy may forbid this parameter, so only a secret that needs it sends it.
  const hasReferences = Object.keys(references).length > 0;
  const current = await to.request('GET', at, undefined, hasReferences ? { references: true } : {});
  if (isJsonEqual(current?.['data'], data) && isJsonEqual(current?.['references'] ?? {}, references))
    return report.count(name, 'same');
  const info = await to.request('GET', `${mount}metadata/${path}`);
  const newest = Number(info?.['current_version'] ?? 0);
  if (!isDryRun) {
    const written = await to.request('POST', at, {
      data,
      ...(hasReferences ? { references } : {}),
      options: { cas: newest },
    });
    if (written === undefined)
      return report.addFinding(name, 'failed', `there is no kv mount at ${mount} now: enable it first`);
    if (!isJsonEqual((await to.request('GET', at))?.['data'], data))
      return report.addFinding(name, 'failed', 'the value read back differs from the one written');
  }
  report.count(`${name}, as version ${newest + 1}`, 'moved');
}

/** Requires read access in the live cluster, so that a snapshot cannot be used to bypass current policies. */
async function requireReadable(to: MigrationClient, path: string): Promise<void> {
  const { capabilities } = (await to.request('POST', 'sys/capabilities-self', { paths: [path] })) ?? {};
  const granted = Array.isArray(capabilities) ? capabilities : [];
  if (!granted.includes('read') && !granted.includes('root')) throw new ResponseError(403, 'the token may not read it');
}

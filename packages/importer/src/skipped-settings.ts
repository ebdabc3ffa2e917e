import { isJsonObject } from '@lockstep/contract/json';
import { listSourceMounts } from './mounts.ts';
import { type MigrationContext, listNames } from './migration.ts';
import { reportSentinelPolicies } from './restrictions.ts';
import { ResponseError, type MigrationClient } from './migration-client.ts';

/** Mount tuning fields that are imported or have no effect in Lockstep. */
const handled: ReadonlySet<string> = new Set([
  'default_lease_ttl',
  'max_lease_ttl',
  'force_no_cache',
  'audit_non_hmac_request_keys',
  'audit_non_hmac_response_keys',
]);
const defaults: ReadonlySet<string> = new Set(['"default-service"', '"hidden"', '""', '[]', 'null', 'false']);

/**
 * Reports the source Vault's quotas, audit devices and mount tuning. They depend on the deployment, so the import does
 * not copy them.
 */
export async function reportSkippedSettings(migration: MigrationContext): Promise<void> {
  const { from, report, sourceNamespace = '' } = migration;
  await reportSentinelPolicies(migration);
  for (const path of ['sys/quotas/rate-limit', 'sys/quotas/lease-count', 'sys/audit']) {
    try {
      for (const name of await listResourceNames(from, path))
        report.addFinding(
          `${path}/${name}`,
          'cannot-move',
          'it depends on the deployment: configure it here if you need it',
        );
    } catch (error) {
      if (!(error instanceof ResponseError)) throw error;
      // OpenBao has these settings only in the root namespace.
      if (sourceNamespace !== '' && error.status === 400) continue;
      report.addFinding(path, 'cannot-move', `it is not copied, and could not be listed: ${error.message}`);
    }
  }
  for (const { path, info } of await listSourceMounts(migration, undefined)) {
    const tuned = Object.entries(isJsonObject(info['config']) ? info['config'] : {})
      .filter(([name, value]) => !handled.has(name) && !defaults.has(JSON.stringify(value)))
      .map(([name]) => name);
    if (tuned.length > 0) report.addFinding(path, 'incomplete', `this tuning is not copied: ${tuned.join(', ')}`);
  }
}

async function listResourceNames(server: MigrationClient, path: string): Promise<readonly string[]> {
  return path === 'sys/audit' ? Object.keys((await server.request('GET', path)) ?? {}) : await listNames(server, path);
}

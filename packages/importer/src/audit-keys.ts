import type { JsonObject } from '@lockstep/client/client';
import { isSecretField } from '@lockstep/contract/secret-fields';
import { loadEngines } from './load-engines.ts';
import type { MigrationContext } from './migration.ts';

/**
 * Returns the mount's `audit_non_hmac_*` settings with the names of secret fields removed. Lists the removed names in
 * the import report.
 */
export async function selectAuditNonHmacKeys(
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

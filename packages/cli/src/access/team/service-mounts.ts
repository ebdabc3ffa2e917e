import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { createLocalError } from '../../program/failure.ts';
import { defaultTrustDomain, describeServiceMounts } from '../../config/starting-files/service-mounts.ts';
import { readIfExists } from '../../config/cluster-file/kinds/resource-handler.ts';
import { formatValue } from '../../program/output.ts';

/**
 * Enables and configures the mounts that a team's secrets, people, hosts and services need, unless they exist.
 *
 * @throws {CliError} Before any change, if a mount has another type, or the trust domain differs from `trustDomain`.
 */
export async function enableServiceMounts(api: ApiClient, trustDomain: string | undefined): Promise<void> {
  const missing = new Map<string, JsonObject>();
  const { mounts, auth } = describeServiceMounts(defaultTrustDomain);
  for (const [table, wanted] of Object.entries({ 'sys/mounts': mounts, 'sys/auth': auth })) {
    const enabled = (await api.call('read', table)).data ?? {};
    for (const [name, fields] of Object.entries(wanted)) {
      const mount = getObjectField(enabled, `${name}/`);
      if (mount === undefined) missing.set(`${table}/${name}`, fields);
      else if (getMountType(mount) !== fields['type'])
        throw createLocalError(
          `teams need ${table}/${name} to have the type ${formatValue(fields['type'])}`,
          'Move or upgrade that mount, or create the team in a namespace.',
        );
    }
  }

  const configured = (await readIfExists(api, 'spiffe/config'))?.['trust_domain'];
  const domain = typeof configured === 'string' ? configured : (trustDomain ?? defaultTrustDomain);
  if (trustDomain !== undefined && trustDomain !== domain)
    throw createLocalError(`the trust domain is already ${domain}`, 'Omit --trust-domain.');

  for (const [path, fields] of missing) await api.call('write', path, fields);
  for (const [path, fields] of Object.entries(describeServiceMounts(domain).objects))
    if ((await readIfExists(api, path)) === undefined) await api.call('write', path, fields);
}

function getMountType(mount: JsonObject): unknown {
  const isVersioned = mount['type'] === 'kv' && getObjectField(mount, 'options')?.['version'] === '2';
  return isVersioned ? 'kv-v2' : mount['type'];
}

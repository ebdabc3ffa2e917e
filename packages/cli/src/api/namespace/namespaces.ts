import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';

/** The fields of `sys/quotas/namespace/<path>`. */
export const namespaceQuotaFields: readonly string[] = [
  'max_requests_per_second',
  'max_leases',
  'max_tokens',
  'max_mounts',
  'max_namespaces',
  'max_storage_bytes',
];

/** The value of each quota field that sets no limit. */
export const unlimitedQuotas: JsonObject = Object.fromEntries(namespaceQuotaFields.map((name) => [name, 0]));

/** The API path of the quotas that new namespaces get. */
export const defaultQuotasPath = 'sys/quotas/namespace-defaults';

/** The fields of `sys/config/namespace-access/<path>`. */
export const namespaceAccessFields: readonly string[] = ['allowed_addresses', 'denied_addresses', 'plugins'];

/** Validates the path of a namespace below the current one, and returns it without surrounding slashes. */
export function parseDescendantPath(path: string): string {
  const names = path.split('/').filter((name) => name !== '');
  if (names.length === 0 || names.some((name) => name === '.' || name === '..'))
    throw createLocalError(`"${path}" must name a namespace below the current one, such as shop or shop/staging`);
  return names.join('/');
}

/** Returns a client for a descendant's parent namespace, and the descendant's API path there. */
export function locateNamespace(api: ApiClient, path: string): { readonly parent: ApiClient; readonly entry: string } {
  const names = parseDescendantPath(path).split('/');
  return { parent: api.inNamespace(names.slice(0, -1).join('/')), entry: `sys/namespaces/${names.at(-1)}` };
}

/** Returns the child namespaces (`list`) or all descendants (`scan`), by relative path with a trailing slash. */
export async function listNamespaces(
  api: ApiClient,
  operation: 'list' | 'scan',
): Promise<ReadonlyMap<string, JsonObject>> {
  try {
    const { data = {} } = await api.call(operation, 'sys/namespaces');
    const keys = data['keys'];
    const details = getObjectField(data, 'key_info') ?? {};
    const names = Array.isArray(keys) ? keys.map(formatValue) : [];
    return new Map(names.map((name) => [name, getObjectField(details, name) ?? {}]));
  } catch (error) {
    if (!(error instanceof CliError) || error.status !== 404) throw error;
    await requireCurrentNamespace(api);
    return new Map();
  }
}

/** Throws if the client's namespace does not exist. Call it before taking a 404 for an absent resource. */
export async function requireCurrentNamespace(
  api: ApiClient,
  hint = 'Check --namespace and LOCKSTEP_NAMESPACE, BAO_NAMESPACE or VAULT_NAMESPACE.',
): Promise<void> {
  if (api.namespace === '') return;
  await api.call('read', 'auth/token/lookup-self').catch((error: unknown) => {
    if (!(error instanceof CliError)) throw error;
    if (error.status !== 404) return;
    throw new CliError(error.exitCode, `there is no namespace ${api.namespace}`, hint);
  });
}

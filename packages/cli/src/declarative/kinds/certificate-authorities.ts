import type { JsonObject } from '@lockstep/client/client';
import { untrustedRootWarning } from '@lockstep/x509/trust-warning';
import type { ApiClient } from '../../api.ts';
import { CliError } from '../../failure.ts';
import { formatValue } from '../../output.ts';
import { readIfExists, resolveAncestorReference, type ResourceHandler } from './resource-handler.ts';

/** Creates a PKI mount's initial CA, as a root or signed by another mount. An existing CA is never modified. */
export const caResourceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const issuers = await readIfExists(api, `${path}/config/issuers`);
    return formatValue(issuers?.['default'] ?? '') === '' ? undefined : {};
  },
  comparableFields: () => ({}),
  write: async (api, { path, data: { issuer, ...data } }, current) => {
    // A concurrent `apply` created the CA after the plan was computed.
    if (current !== undefined) return;
    if (issuer === undefined) return void (await api.call('write', `${path}/root/generate/internal`, data));
    const { owner, name } = resolveAncestorReference(api, formatValue(issuer));
    const request = await api.call('write', `${path}/intermediate/generate/internal`, data);
    const signed = await owner.call('write', `${name}/root/sign-intermediate`, {
      ...data,
      csr: requireString(request.data, 'csr'),
      format: 'pem_bundle',
    });
    await installCertificate(api, path, requireString(signed.data, 'certificate'));
  },
};

/** Imports the signed certificate and makes it the mount's default issuer. */
async function installCertificate(api: ApiClient, path: string, certificate: string): Promise<void> {
  const { data, warnings } = await api.call('write', `${path}/intermediate/set-signed`, { certificate });
  if (warnings.includes(untrustedRootWarning)) api.warn(`${api.namespace}${path}: ${untrustedRootWarning}`);
  const [issuerId] = Array.isArray(data?.['imported_issuers']) ? data['imported_issuers'] : [];
  if (issuerId !== undefined) await api.call('write', `${path}/config/issuers`, { default: issuerId });
}

function requireString(data: JsonObject | undefined, field: string): string {
  const value = data?.[field];
  if (typeof value !== 'string') throw new CliError(2, `the response has no ${field}`);
  return value;
}

import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { untrustedRootWarning } from '@lockstep/x509/trust-warning';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { readIfExists, resolveAncestorReference, type ResourceHandler } from './resource-handler.ts';

/**
 * Creates a PKI mount's initial CA, as a root, signed by another mount, or from the certificate of an external key.
 * An existing CA is never modified.
 */
export const caResourceHandler: ResourceHandler = {
  read: async (api, { path, data }) => {
    const issuers = await readIfExists(api, `${path}/config/issuers`);
    if (formatValue(issuers?.['default'] ?? '') === '') return undefined;
    const issuer = getKeySource(data) === 'kms' ? await readIfExists(api, `${path}/issuer/default`) : undefined;
    if (issuer !== undefined && issuer['external_key_ref'] === undefined)
      api.warn(
        `${api.namespace}${path}: the file has an external_key_ref, but the current CA has a software key; set next_external_key_ref in config/rotation, and rotate the CA`,
      );
    return {};
  },
  comparableFields: () => ({}),
  write: async (api, { path, data: { issuer, certificate, ...data } }, current) => {
    // A concurrent `apply` created the CA after the plan was computed.
    if (current !== undefined) return;
    if (certificate !== undefined) {
      await api.call('write', `${path}/keys/generate/kms`, data);
      return await installCertificate(api, path, formatValue(certificate));
    }
    const source = getKeySource(data);
    if (issuer === undefined) {
      await api.call('write', `${path}/root/generate/${source}`, data);
      return;
    }
    const { owner, name } = resolveAncestorReference(api, formatValue(issuer));
    const request = await api.call('write', `${path}/intermediate/generate/${source}`, data);
    const { external_key_ref: _, ...signing } = data;
    const signed = await owner.call('write', `${name}/root/sign-intermediate`, {
      ...signing,
      csr: requireString(request.data, 'csr'),
      format: 'pem_bundle',
    });
    await installCertificate(api, path, requireString(signed.data, 'certificate'));
  },
};

/** Returns the last segment of the paths that create a CA with these fields. */
export const getKeySource = (fields: JsonObject): 'internal' | 'kms' =>
  fields['external_key_ref'] === undefined ? 'internal' : 'kms';

/** Imports the signed certificate and makes it the mount's default issuer. */
async function installCertificate(api: ApiClient, path: string, certificate: string): Promise<void> {
  const { data, warnings } = await api.call('write', `${path}/intermediate/set-signed`, { certificate });
  if (warnings.includes(untrustedRootWarning)) api.warn(`${api.namespace}${path}: ${untrustedRootWarning}`);
  const [issuerId] =
    Object.entries(getObjectField(data ?? {}, 'mapping') ?? {}).find(([, keyId]) => keyId !== '') ?? [];
  if (issuerId === undefined)
    throw new CliError(2, `${api.namespace}${path}: the certificate does not belong to the CA's key`);
  await api.call('write', `${path}/config/issuers`, { default: issuerId });
}

function requireString(data: JsonObject | undefined, field: string): string {
  const value = data?.[field];
  if (typeof value !== 'string') throw new CliError(2, `the response has no ${field}`);
  return value;
}

import type { JsonObject } from '@lockstep/client/client';
import type { Api } from '../../api.ts';
import { Failure } from '../../failure.ts';
import { spelled } from '../../output.ts';
import { found, type Kind } from './kind.ts';

/** Creates a PKI mount's initial CA, as a root or signed by another mount. An existing CA is never modified. */
export const authorities: Kind = {
  read: async (api, { path }) => {
    const issuers = await found(api, `${path}/config/issuers`);
    return spelled(issuers?.['default'] ?? '') === '' ? undefined : {};
  },
  compared: () => ({}),
  make: async (api, { path, data: { issuer, ...data } }, now) => {
    // A concurrent `apply` created the CA after the plan was computed.
    if (now !== undefined) return;
    if (issuer === undefined) return void (await api.call('write', `${path}/root/generate/internal`, data));
    const asked = await api.call('write', `${path}/intermediate/generate/internal`, data);
    const signed = await api.call('write', `${spelled(issuer)}/root/sign-intermediate`, {
      ...data,
      csr: text(asked.data, 'csr'),
      format: 'pem_bundle',
    });
    await takeSigned(api, path, text(signed.data, 'certificate'));
  },
};

/** Imports the signed certificate and makes it the mount's default issuer. */
async function takeSigned(api: Api, path: string, certificate: string): Promise<void> {
  const { data } = await api.call('write', `${path}/intermediate/set-signed`, { certificate });
  const [own] = Array.isArray(data?.['imported_issuers']) ? data['imported_issuers'] : [];
  if (own !== undefined) await api.call('write', `${path}/config/issuers`, { default: own });
}

function text(data: JsonObject | undefined, field: string): string {
  const value = data?.[field];
  if (typeof value !== 'string') throw new Failure(2, `the response has no ${field}`);
  return value;
}

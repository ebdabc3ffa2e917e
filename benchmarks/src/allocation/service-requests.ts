import { generateKeyPairSync } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { prepareForServices } from '@lockstep/test/integration/workloads/hosts/enrolled-host.fixture';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import type { RequestFactory } from '../vault/scenarios.ts';

interface ServiceRequests {
  readonly factories: Record<'service-login' | 'x509-svid' | 'jwt-svid', RequestFactory>;
  /** Mints the JWT-SVID of `service-login`, which expires after five minutes. */
  readonly renewJwt: () => Promise<void>;
}

/** Declares a service, and returns the requests with which a host's agent obtains the service's SVIDs and token. */
export async function setUpServiceRequests(node: TestNode): Promise<ServiceRequests> {
  await prepareForServices(node);
  await node.data('POST', 'sys/service-owners/shop', { runs_on: [{ hosts: '*' }] });
  await node.data('POST', 'sys/services/orders', { owner: 'shop', runs_on: { hosts: 'web' } });
  const { wrapping_token } = await node.data('POST', 'sys/hosts/groups/web/invite', { name: 'web-1' });
  const write = async (path: string, body: JsonObject, token: string) => {
    const { status, text } = await node.call('POST', path, { body, token });
    if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
    return JSON.parse(text);
  };
  const { role_id, secret_id } = (await write('sys/wrapping/unwrap', {}, String(wrapping_token))).data;
  const token: string = (await write('auth/approle/login', { role_id, secret_id }, '')).auth.client_token;
  const workload = { name: 'orders' };
  const mintJwt = { path: 'spiffe/role/hosts-web/mintjwt', data: { audience: 'lockstep', workload } };
  let jwt = '';
  const renewJwt = async (): Promise<void> => {
    jwt = (await write(mintJwt.path, mintJwt.data, token)).data.token;
  };
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const data = { public_key: publicKey.export({ type: 'spki', format: 'pem' }).toString(), workload };
  const factories: ServiceRequests['factories'] = {
    'service-login': () => ({
      method: 'POST',
      path: 'auth/spiffe/login',
      data: { role: 'service-orders', jwt },
      token: '',
    }),
    'x509-svid': () => ({ method: 'POST', path: 'spiffe/role/hosts-web/mintx509', data, token }),
    'jwt-svid': () => ({ method: 'POST', ...mintJwt, token }),
  };
  return { factories, renewJwt };
}

import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryEngine } from '@lockstep/contract/try-engine';
import { afterAll, expect, it } from 'vitest';
import { certificate } from '../signed-token/tls-server.fixture.ts';
import { kubernetes } from './engine.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-pod-'));
writeFileSync(join(folder, 'token'), 'pod-token');
writeFileSync(join(folder, 'ca.crt'), 'pod-ca');
afterAll(() => rmSync(folder, { recursive: true }));

const environment = {
  KUBERNETES_SERVICE_HOST: '127.0.0.1',
  LOCKSTEP_POD_FILES: folder,
  pod_token_hosts: 'http://127.0.0.3, https://127.0.0.4:6443/',
};
const jwt = `${Buffer.from('{"alg":"RS256"}').toString('base64url')}.e30.AA`;

it.each([
  ['', 'pod-token', 'pod-ca'],
  ['https://127.0.0.1:443/', 'pod-token', 'pod-ca'],
  ['https://kubernetes.default.svc', 'pod-token', 'pod-ca'],
  ['https://127.0.0.4:6443', 'pod-token', certificate],
  ['https://127.0.0.4', jwt, certificate],
  ['https://127.0.0.2', jwt, certificate],
  ['http://127.0.0.1:443', jwt, certificate],
  ['http://127.0.0.3', jwt, certificate],
  ['https://127.0.0.1:8443', jwt, certificate],
  ['https://127.0.0.1:443@127.0.0.2', jwt, certificate],
  ['https://kubernetes.default.svc.other.test', jwt, certificate],
  ['https://127.0.0.1/api/v1/namespaces/a/services/b/proxy', jwt, certificate],
  ['https://127.0.0.1/#', jwt, certificate],
])("sends the pod's token only to permitted hosts: %j", async (kubernetes_host, token, ca) => {
  for (const verify_locally of [false, true]) {
    const requests: unknown[] = [];
    const mount = tryEngine(kubernetes, {
      random: randomBytes,
      environment,
      fetch: (_url, request) => {
        requests.push(request);
        return Promise.resolve(new Response('', { status: 500 }));
      },
    });
    const config = { kubernetes_host, kubernetes_ca_cert: certificate, verify_locally };
    const { warnings = [] } = await mount.request('write', 'config', config);
    await expect(mount.logIn('login', { role: 'web', jwt })).rejects.toThrow('status 500');
    expect(requests).toMatchObject([{ ca, headers: { authorization: `Bearer ${token}` } }]);
    expect(warnings.join().includes('pod_token_hosts')).toBe(token === jwt);
  }
});

it("gives a tenant neither the pod's API server, nor its token, nor its CA", async () => {
  const requests: unknown[] = [];
  const mount = tryEngine(kubernetes, {
    random: randomBytes,
    environment,
    isTenant: true,
    fetch: (_url, request) => {
      requests.push([request?.headers?.['authorization'], request?.ca]);
      return Promise.resolve(new Response('{}', { status: 401 }));
    },
  });
  const logIn = () => mount.logIn('login', { role: 'web', jwt });
  await mount.request('write', 'role/web', { bound_service_account_names: '*', bound_service_account_namespaces: 'a' });
  await expect(logIn()).rejects.toThrow('only the root namespace may use');
  await expect(mount.request('write', 'config', {})).rejects.toThrow('set kubernetes_host');
  await mount.request('write', 'config', { kubernetes_host: 'https://127.0.0.1:443' });
  await expect(logIn()).rejects.toThrow();
  expect(requests).toEqual([[`Bearer ${jwt}`, undefined]]);
});

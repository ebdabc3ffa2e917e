import { expect, onTestFinished, test } from 'vitest';
import { openRealNode } from '../support/real-node.fixture.ts';
import { controlPlaneTimeoutMs, startControlPlane } from './control-plane.fixture.ts';

test('logs in with a service account token', { timeout: controlPlaneTimeoutMs }, async ({ skip }) => {
  const plane = (await startControlPlane()) ?? skip('etcd or kube-apiserver is not installed');
  onTestFinished(() => plane.close());
  const node = await openRealNode();
  onTestFinished(() => node.close());
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
  await plane.request('POST', '/api/v1/namespaces/shop/serviceaccounts', { metadata: { name: 'web' } });
  await node.call('POST', 'sys/auth/kubernetes', { body: { type: 'kubernetes' } });
  await node.call('POST', 'auth/kubernetes/config', {
    body: { kubernetes_host: plane.url, kubernetes_ca_cert: plane.ca, token_reviewer_jwt: plane.adminToken },
  });
  await node.call('POST', 'auth/kubernetes/role/web', {
    body: { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' },
  });
  const body = { role: 'web', jwt: await plane.createToken('shop', 'web') };
  expect(await node.call('POST', 'auth/kubernetes/login', { body })).toMatchObject({ status: 200 });
});

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startOpenBaoIfInstalled } from '../support/reference-server.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { TestClient } from '../support/test-client.ts';
import { startControlPlane } from './control-plane.fixture.ts';

const cli = join(import.meta.dirname, '../../scripts/bundle/cli.cjs');
const roles = {
  'any-audience': { bound_service_account_namespaces: 'shop' },
  'one-audience': { bound_service_account_namespaces: 'shop', audience: 'vault://issuer' },
  selected: { bound_service_account_namespace_selector: 'matchLabels:\n  enabled: true\n' },
  unselected: { bound_service_account_namespace_selector: 'matchLabels:\n  enabled: false\n' },
};

test('imported roles accept the same tokens as in OpenBao', async ({ skip }) => {
  const [plane, bao, node] = await Promise.all([startControlPlane(), startOpenBaoIfInstalled(), startTestNode()]);
  onTestFinished(async () => {
    await Promise.all([plane?.close(), bao?.close(), node.close()]);
  });
  if (plane === undefined || bao === undefined) return skip('etcd, kube-apiserver or OpenBao is not installed');
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop', labels: { enabled: 'true' } } });
  await plane.request('POST', '/api/v1/namespaces/shop/serviceaccounts', { metadata: { name: 'web' } });
  await plane.request('POST', '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
    metadata: { name: 'reviewer' },
    roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'ServiceAccount', namespace: 'shop', name: 'web' }],
  });
  const secret = { token_reviewer_jwt: await plane.createToken('shop', 'web') };
  await bao.call('POST', 'sys/auth/kubernetes', { type: 'kubernetes' });
  await bao.call('POST', 'auth/kubernetes/config', {
    kubernetes_host: plane.url,
    kubernetes_ca_cert: plane.ca,
    disable_local_ca_jwt: true,
    ...secret,
  });
  for (const [name, role] of Object.entries(roles))
    await bao.call('POST', `auth/kubernetes/role/${name}`, { bound_service_account_names: 'web', ...role });

  const secretsFile = join(plane.directory, 'secrets.yaml');
  writeFileSync(secretsFile, JSON.stringify({ 'auth/kubernetes/config': secret }));
  await promisify(execFile)(
    process.execPath,
    [cli, 'import', 'vault', '--mount=auth/kubernetes', `--secrets=${secretsFile}`],
    {
      env: {
        HOME: plane.directory,
        VAULT_ADDR: bao.address,
        VAULT_TOKEN: bao.rootToken,
        LOCKSTEP_ADDR: node.http,
        LOCKSTEP_TOKEN: node.rootToken,
      },
    },
  );

  const tokens = [secret.token_reviewer_jwt, await plane.createToken('shop', 'web', { audiences: ['vault://issuer'] })];
  const logins = Object.keys(roles).flatMap((role) => tokens.map((jwt) => ({ role, jwt })));
  for (const address of [bao.address, node.http]) {
    const client = new TestClient({ http: address });
    const responses = await Promise.all(logins.map((body) => client.call('POST', 'auth/kubernetes/login', { body })));
    expect(responses.map(({ status }) => status)).toEqual([200, 200, 403, 200, 200, 200, 403, 403]);
  }
});

import type { PathReport, PrincipalReport } from '@lockstep/contract/access-reports';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client } from '../containment/fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const repeat = (length: number, send: (index: number) => Promise<unknown>): Promise<unknown> =>
  Promise.all(Array.from({ length }, (_, index) => send(index)));

afterAll(() => node.close());

test("a tenant's signing keys do not multiply the work for each role that may accept them", async () => {
  const team = root.with({ namespace: 'team/' });
  await root.ask('sys/namespaces/team', {});
  await root.ask('sys/mounts/secret', { type: 'kv' });
  await root.ask('sys/policy/reader', { policy: 'path "secret/*" { capabilities = ["read"] }' });
  await root.ask('sys/auth/kubernetes', { type: 'kubernetes' });
  const pod = { bound_service_account_names: 'a', bound_service_account_namespaces: 'a', token_policies: 'reader' };
  for (let mount = 0; mount < 50; mount++) {
    await team.ask(`sys/mounts/t${mount}`, { type: 'transit' });
    await repeat(8, (key) => team.ask(`t${mount}/keys/k${key}`, { type: 'ed25519' }));
    await repeat(8, (role) => root.ask(`auth/kubernetes/role/r${mount}-${role}`, pod));
  }
  await team.ask('sys/policy/signer', { policy: 'path "t49/sign/k7" { capabilities = ["update"] }' });
  await team.ask('sys/auth/approle', { type: 'approle' });
  await team.ask('auth/approle/role/signer', { token_policies: 'signer' });

  const path = await root.ask<PathReport>('sys/access/path?path=secret/a');
  expect.soft(path.are_chains_complete).toBe(true);
  expect.soft(path.indirect.items.map(({ principal }) => principal.name)).toContain('signer');
  const signer = await team.ask<PrincipalReport>('sys/access/principal', { name: 'auth/approle/role/signer' });
  expect(signer).toMatchObject({ are_chains_complete: true, can_become: { total: 400 } });
});

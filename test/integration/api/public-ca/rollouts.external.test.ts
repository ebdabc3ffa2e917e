// The server's side of a certificate's rollout. The test sends the requests of the agents.
import type { RolloutAssignment, RolloutRequest } from '@lockstep/reports/rollout-reports';
import { expect, onTestFinished, test } from 'vitest';
import { hasBind, startBind } from '../../../support/bind.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { hasPebble, startPebble } from '../../../support/pebble.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { enrollHost, readCheck, report } from '../../workloads/services/diagnosis.fixture.ts';
import { createTeam, manageServices, prepareNamespace, rule } from '../../workloads/services/team.fixture.ts';
import { enablePublicCa, shopNames, toAccount, toZone, waitForCertificate } from './public-ca.fixture.ts';

const servicePath = 'sys/services/shop-web';

/** Each function returns the host's next assignment, such as `try 2` for a slot with version 2 of the certificate. */
async function startHost(root: TestClient, name: string) {
  const session = await enrollHost(root, name, []);
  const state = { revision: '', trial: '' };
  const send = async (request: Partial<RolloutRequest> = {}): Promise<string> => {
    const body = { revision: state.revision, ...request };
    const { id, is_trial: isTrial, secrets } = await session.write<RolloutAssignment>(`${servicePath}/rollout`, body);
    state[isTrial ? 'trial' : 'revision'] = id;
    await report(session, [{ name: 'shop-web', revision: state.revision }]);
    return `${isTrial ? 'try' : 'run'} ${secrets[0]?.version}`;
  };
  return { ask: () => send(), fail: () => send({ trial: state.trial, result: 'failed', error: 'nginx failed' }) };
}

test('a renewal needs a trial, but the replacement of a stolen key does not', async ({ skip }) => {
  skip(!hasBind || !hasPebble, 'BIND or Pebble is not installed');
  using bind = await startBind({ 'example.com': [] });
  using pebble = await startPebble({ dnsServer: bind.server });
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const root = node.client;
  await prepareNamespace(root);
  await enablePublicCa(root, toAccount(pebble), toZone(bind));
  const team = await createTeam(root, 'shop', manageServices + rule('public/keys/shop/*', 'read'));
  const declare = (from: string): Promise<unknown> =>
    team.write(servicePath, { owner: 'shop', runs_on: { hosts: 'web' }, files: { tls: { from, format: 'pem' } } });
  await expect(declare('public/keys/bank/web')).rejects.toThrow('public/keys/bank/web');
  await expect(declare('public/certificates/shop/web')).rejects.toThrow('public/keys/ROLE/NAME');
  await declare('public/keys/shop/web');
  expect(JSON.stringify(await readCheck(team, 'shop-web'))).toContain('the certificate is not declared');
  const a = await startHost(root, 'a');
  const b = await startHost(root, 'b');
  const request = async (path: string, version: number, body = {}): Promise<void> => {
    await root.write(`public/${path}/shop/web`, body);
    node.advance(20_000);
    await waitForCertificate(root, (status) => status.version === version);
  };
  expect([await a.ask(), await b.ask()]).toEqual(['run 0', 'run 0']);
  await request('certificates', 1, { names: shopNames });
  expect([await a.ask(), await b.ask()]).toEqual(['run 1', 'run 1']);
  await request('renew', 2);
  expect([await a.ask(), await b.ask(), await a.fail(), await b.ask()]).toEqual(['try 2', 'run 1', 'run 1', 'run 1']);
  await request('rotate', 3);
  expect([await a.ask(), await b.ask()]).toEqual(['run 3', 'run 3']);
});

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { encodeTransaction } from '@lockstep/server/apply/transaction';
import { generateClusterCa } from '@lockstep/server/features/cluster/members/cluster-ca';
import { decodeJoinToken } from '@lockstep/server/features/cluster/members/join-token';
import { expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../../support/wait.ts';
import { newestFactVersion } from '@lockstep/contract/fact-version';

test('the cluster CA survives a forced restore, a restart before the unseal and a forged file', async ({
  onTestFinished,
}) => {
  const source = await startTestNode({ init: { recovery_shares: 1, recovery_threshold: 1 } });
  onTestFinished(() => source.close());
  const target = await startTestNode({ hasTls: true });
  onTestFinished(() => target.close());
  const readCaPin = async (): Promise<string> => {
    const { body } = await target.call('POST', 'sys/cluster/invite');
    return decodeJoinToken(Object(body['data'])['token']).pin;
  };
  const pin = await readCaPin();
  const saved = await source.call('GET', 'sys/storage/raft/snapshot');
  const upload = request(`${target.http}/v1/sys/storage/raft/snapshot-force`, {
    method: 'POST',
    ca: readFileSync(target.caFile),
    headers: { 'X-Vault-Token': target.rootToken },
  });
  const [response] = await once(upload.end(saved.bytes), 'response');
  expect(await json(response)).toMatchObject({ data: { sealed: true } });

  await target.stop();
  Object.assign(target.config, { seals: [] });
  await target.open();
  await waitUntil(async () => (await target.call('GET', 'sys/seal-status')).body['n'] === 1);
  const unseal = { body: { key: Object(source.initResponse['recovery_keys'])[0] } };
  await target.call('PUT', 'sys/unseal', unseal);
  target.rootToken = source.rootToken;
  const file = join(target.config.dataDirectory, 'membership-carryover');
  await waitUntil(async () => !existsSync(file));
  expect(await readCaPin()).toBe(pin);
  expect(target.logged).not.toContain('state-corrupt');

  // Plant a forged CA in the file, as an attacker with disk access could. The file is not authenticated, so the node
  // must not write its contents to the Raft log.
  await target.stop();
  const ca = await generateClusterCa({ clusterId: 'attacker', random: randomBytes, nowMs: Date.now() });
  const fact = systemFacts.encode({ type: 'clusterCaCreated', ...ca });
  const facts = [{ mount: rootNamespaceMounts.system, factVersion: newestFactVersion, fact }];
  writeFileSync(file, encodeTransaction({ facts, expects: [], idempotency: undefined, restoredIndex: 0 }));
  await target.open();
  await target.call('PUT', 'sys/unseal', unseal);
  await waitUntil(async () => !existsSync(file));
  expect(await readCaPin()).toBe(pin);
});

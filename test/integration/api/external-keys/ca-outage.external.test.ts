// A hierarchy below a root in SoftHSM, through an outage and a rotation of the root, with an injected clock.
import { generateKeyPairSync } from 'node:crypto';
import { createSoftHsm, hasSoftHsm } from '@lockstep/pkcs11/softhsm.fixture';
import { beforeEach, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { type ChainSample, verifyChains } from '../../../support/verify-chains.ts';
import {
  createHierarchy,
  grantKey,
  hourMs,
  intermediateHours,
  listConditions,
  readRootCrl,
  rootHours,
} from './hierarchy.fixture.ts';

const publicKey = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({ type: 'spki', format: 'pem' });
const readRotation = (node: TestNode, mount: string) => node.data('GET', `${mount}/rotation`);
const readRoots = async (node: TestNode): Promise<readonly string[]> =>
  [(await node.data('GET', 'pki/trust-bundle'))['certificates']].flat().map(String);

/** Issues a certificate and an SVID. Throws if either fails or is shortened. */
async function issue(node: TestNode): Promise<Omit<ChainSample, 'roots'>> {
  const leaf = await node.data('POST', 'pki/issue/web', { common_name: 'a.example.com', ttl: '48h' });
  const atSeconds = Number(leaf['not_before']) + 30;
  expect(Number(leaf['expiration']) - atSeconds).toBe(48 * 3600);
  const svid = await node.call('POST', 'spiffe/role/web/mintx509', { body: { public_key: publicKey } });
  expect([svid.status, svid.body['warnings']], svid.text).toEqual([200, []]);
  return { chain: [leaf['certificate'], leaf['ca_chain']].flat().map(String).join('\n'), atSeconds };
}

/** Issues from three clients without a pause. The result stops the load, and rejects if a request has failed. */
function startLoad(node: TestNode): () => Promise<number> {
  const load = { isRunning: true, count: 0 };
  const loops = Promise.all(
    Array.from({ length: 3 }, async () => {
      for (; load.isRunning; load.count++) await issue(node);
    }),
  );
  loops.catch(() => (load.isRunning = false));
  return async () => {
    load.isRunning = false;
    await loops;
    return load.count;
  };
}

/**
 * Advances the clock in steps that are shorter than a SPIFFE CA's margin, and waits for that CA's rotation after each.
 */
async function passHours(
  cluster: TestCluster,
  hours: number,
  afterStep = async (): Promise<void> => {},
): Promise<void> {
  for (let left = hours; left > 0; left -= 8) {
    const stepHours = Math.min(left, 8);
    const targetSeconds = (await issue(cluster.first)).atSeconds + stepHours * 3600;
    cluster.advance(stepHours * hourMs);
    const isCurrent = async (): Promise<boolean> => {
      const { atSeconds } = await issue(cluster.first);
      if (atSeconds < targetSeconds) return false;
      return Date.parse(String((await readRotation(cluster.first, 'spiffe'))['next_step_time'])) > atSeconds * 1000;
    };
    await expect.poll(isCurrent).toBe(true);
    await afterStep();
  }
}

beforeEach(({ skip }) => skip(!hasSoftHsm(), 'SoftHSM is not installed'));

test('issuing and CRLs survive an outage for a third of the lifetime, and rotation resumes', async () => {
  using hsm = await createSoftHsm();
  await using cluster = await TestCluster.start({ isInProcess: true, settings: hsm.nodeConfig });
  const node = cluster.first;
  await createHierarchy(node, hsm);
  const roots = (await readRoots(node)).join('\n');
  const { issuer_id: firstId } = await readRotation(node, 'pki');
  const { csr } = await node.data('POST', 'pki/intermediate/generate/internal', { common_name: 'B', key_type: 'ec' });
  const { serial_number } = await node.data('POST', 'ca/root/sign-intermediate', { csr, ttl: '700h' });
  await passHours(cluster, intermediateHours / 2 - 1);
  await expect.poll(async () => (await readRotation(node, 'ca'))['outage_budget']).toBeGreaterThan(144 * 3600);

  const stopLoad = startLoad(node);
  hsm.setFault('removed');
  const samples: ChainSample[] = [];
  await passHours(cluster, intermediateHours / 3, async () => {
    const sample = await issue(node);
    samples.push({ ...sample, roots });
    expect((await readRootCrl(node)).nextUpdateMs).toBeGreaterThan(sample.atSeconds * 1000);
  });
  expect(await stopLoad()).toBeGreaterThan(samples.length);
  await expect
    .poll(() => listConditions(node))
    .toEqual(['ca/rotation outage-budget-low', 'pki/rotation rotation-blocked']);
  const { text: metrics } = await node.call('GET', 'sys/metrics?format=prometheus');
  const budget = /^lockstep_pki_outage_budget_seconds\{limit="intermediate"\} (\d+)/m.exec(metrics)?.[1];
  expect(Math.round(Number(budget) / 3600)).toBe(intermediateHours / 6 + 1);

  // The CRL survives a restart, and a revocation is recorded.
  const crl = await readRootCrl(node);
  await node.stop();
  await node.start();
  await node.waitUntilReady();
  expect((await readRootCrl(node)).signature).toEqual(crl.signature);
  await node.data('POST', 'ca/revoke', { serial_number });

  hsm.setFault(undefined);
  cluster.advance(60_000);
  await expect.poll(async () => (await readRootCrl(node)).entries).toHaveLength(1);
  await expect.poll(async () => (await readRotation(node, 'pki'))['issuer_id']).not.toBe(firstId);
  samples.push({ ...(await issue(node)), roots });
  await expect.poll(() => listConditions(node)).toEqual([]);
  await verifyChains(samples);
}, 300_000);

test('asks for the next root key, and verifiers accept either root afterwards', async () => {
  using hsm = await createSoftHsm();
  await using cluster = await TestCluster.start({ isInProcess: true, settings: hsm.nodeConfig });
  const node = cluster.first;
  await createHierarchy(node, hsm);
  const nameKey = (label: string) =>
    node.call('POST', 'ca/config/rotation', { body: { next_external_key_ref: `hsm:${label}` } });
  const expectConditions = (expected: readonly string[]) =>
    expect.poll(async () => (await listConditions(node)).filter((text) => text.startsWith('ca/'))).toEqual(expected);
  cluster.advance((rootHours / 3) * hourMs);
  await expectConditions(['ca/rotation awaiting-key']);

  await hsm.createKey('rsa', 'rsa:2048');
  await grantKey(node, 'rsa');
  await hsm.createKey('root-2');
  await node.data('POST', 'sys/external-keys/configs/hsm/keys/root-2', { label: 'root-2' });
  for (const [label, message] of Object.entries({
    rsa: 'names an rsa-2048 key',
    'root-1': 'already used',
    'root-2': 'grant',
  }))
    expect(await nameKey(label)).toMatchObject({ status: 400, text: expect.stringContaining(message) });
  cluster.advance((rootHours / 6) * hourMs);
  await expectConditions(['ca/rotation rotation-blocked']);

  await grantKey(node, 'root-2');
  expect((await nameKey('root-2')).status).toBe(200);
  await expectConditions([]);
  cluster.advance((rootHours / 6) * hourMs);
  await expect.poll(async () => (await node.data('GET', 'ca/issuer/default'))['external_key_ref']).toBe('hsm:root-2');
  await expect.poll(() => issue(node)).toBeDefined();
  for (const step of ['start', 'activate']) await node.data('POST', `pki/rotation/${step}`);
  const sample = await issue(node);
  const roots = await readRoots(node);
  expect(roots).toHaveLength(2);
  await verifyChains(roots.map((root) => ({ ...sample, roots: root })));
}, 300_000);

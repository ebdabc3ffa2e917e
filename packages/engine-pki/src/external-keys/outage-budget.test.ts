import { readCrl } from '@lockstep/x509/crl';
import { expect, test } from 'vitest';
import {
  dayMs,
  issueLeaf,
  read,
  readIssuerId,
  readRoots,
  TestNamespace,
  writeWebRole,
} from '../rotation/rotation.fixture.ts';
import { outageBudgetGauge } from './outage-budget.ts';
import { readCrlSigning } from './records.ts';

const hourMs = 3600_000;

async function setUp() {
  const namespace = new TestNamespace();
  const key = namespace.addExternalKey('hsm:a');
  const root = await namespace.mountExternalRoot('hsm:a');
  const child = await namespace.mountChild('child', 'root', 12);
  await namespace.pass(0);
  const passHours = async (hours: number): Promise<void> => {
    for (let hour = 0; hour < hours; hour++) await namespace.pass(hourMs);
  };
  return { namespace, key, root, child, passHours };
}

test('an outage that starts just before a rotation stops nothing for a third of the lifetime', async () => {
  const { namespace, key, root, child, passHours } = await setUp();
  const first = await readIssuerId(child);
  const roots = await readRoots(root);
  await passHours(6 * 24 - 1);
  key.failure = 'unavailable';
  const budgetMs = Number((await read(root, 'rotation'))['outage_budget']) * 1000;
  expect(budgetMs).toBeGreaterThan(4 * dayMs);
  const startMs = namespace.nowMs;
  const lowHours = [] as number[];
  for (let hour = 1; hour <= 4 * 24; hour++) {
    await passHours(1);
    if (readCrlSigning(root.state.readable)?.isBudgetLow === true) lowHours.push(hour);
    if (hour % 24 > 0) continue;
    const leaf = await issueLeaf(child);
    namespace.verify(leaf, roots);
    // The role allows a third of the lifetime. A sixth is never shortened.
    expect(leaf.notAfterMs - namespace.nowMs).toBeGreaterThanOrEqual(2 * dayMs);
  }
  const { nextUpdateMs } = readCrl((await root.request('read', 'crl')).raw?.body ?? new Uint8Array(0), 'crl');
  expect(nextUpdateMs).toBe(startMs + budgetMs);
  expect(lowHours[0]).toBeGreaterThan(24);
  expect(budgetMs - (lowHours[0] ?? 0) * hourMs).toBeGreaterThan(2.5 * dayMs);

  key.failure = undefined;
  await namespace.pass(60_000);
  expect(await readIssuerId(child)).not.toBe(first);
  expect(readCrlSigning(root.state.readable)).toMatchObject({ problem: '', isBudgetLow: false });
});

test('the budget is the earliest of the CRL, the children and the requests that the key signs', async () => {
  const { namespace, root, passHours } = await setUp();
  const readGauge = () => outageBudgetGauge.read(root.state.readable, namespace.nowMs);
  expect(await readGauge()).toEqual({ crl: 6 * 86_400, intermediate: 12 * 86_400 });
  await root.request('write', 'config/crl', { expiry: '48h' });
  await namespace.mountChild('short', 'root', 3);
  await namespace.pass(0);
  expect(await readGauge()).toEqual({ crl: 2 * 86_400, intermediate: 3 * 86_400 });
  await passHours(35);
  expect(await read(root, 'rotation')).toMatchObject({
    outage_budget: 37 * 3600,
    outage_budget_limit: 'the CA of the delegation "short" expires',
  });
  await root.request('delete', 'delegations/short');
  expect((await read(root, 'rotation'))['outage_budget_limit']).toContain('CRL');
  await writeWebRole(root, 1);
  expect(await read(root, 'rotation')).toMatchObject({ outage_budget: 0 });
});

test('there is no budget if the outage starts before the first CRL', async () => {
  const namespace = new TestNamespace();
  const key = namespace.addExternalKey('hsm:a');
  const root = await namespace.mountExternalRoot('hsm:a');
  await namespace.mountChild('child', 'root', 12);
  key.failure = 'unavailable';
  await namespace.pass(1000);
  expect(await read(root, 'rotation')).toMatchObject({ outage_budget: 0 });
  expect(readCrlSigning(root.state.readable)?.isBudgetLow).toBe(true);
});

test('there is no budget if the key signs for ACME, which needs no role', async () => {
  const { root } = await setUp();
  await root.request('write', 'config/cluster', { path: 'http://localhost/v1/root' });
  await root.request('write', 'config/acme', { enabled: true });
  expect(await read(root, 'rotation')).toMatchObject({ outage_budget: 0 });
});

test('a mount with software keys has no budget, and no timer for CRLs', async () => {
  const namespace = new TestNamespace();
  const root = await namespace.mountRoot();
  await namespace.mountChild('child', 'root', 12);
  expect(await read(root, 'rotation')).not.toHaveProperty('outage_budget');
  expect(root.state.due(Infinity)).toEqual(['rotation']);
});

import { X509Certificate } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { ReadSet } from '@lockstep/contract/read-set';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { decodeProtectedHeader } from 'jose';
import { expect, test } from 'vitest';
import { spiffe } from './engine.ts';
import { issuersKey } from './keys.ts';
import { mintCertificate, mintToken, openMount, type PublishedBundle, readBundle } from './mount.fixture.ts';
import { requireIssuers } from './records.ts';

const hourMs = 3_600_000;

async function pass(mount: EngineHarness, hours: number): Promise<void> {
  mount.advance(hours * hourMs);
  await mount.runDue();
}

const runTimer = async (call: Call): Promise<Decision<Uint8Array>> =>
  (await spiffe.due?.(call, issuersKey)) ?? { reply: {} };

const readStage = async (mount: EngineHarness): Promise<unknown> =>
  (await mount.request('read', 'rotation')).data?.['stage'];

function isTrusted(svid: X509Certificate, { keys }: PublishedBundle): boolean {
  return keys
    .flatMap(({ x5c = [] }) => x5c.map((der) => new X509Certificate(Buffer.from(der, 'base64'))))
    .some((root) => svid.checkIssued(root) && svid.verify(root.publicKey) && svid.validToDate <= root.validToDate);
}

test.each<[JsonObject, string]>([
  [{ trust_domain: 'other.org' }, 'cannot change'],
  [{ trust_domain: 'Example.org/a' }, 'must be a name'],
  [{ key_lifetime: '5s' }, 'key_lifetime must be from 10 seconds'],
  [{ key_lifetime: '1h' }, 'bundle_refresh_hint must be at most 360s'],
  [{ jwt_issuer_url: 'example.org' }, 'must be a URL'],
])('refuses the configuration %j', async (config, message) => {
  await expect((await openMount()).request('write', 'config', config)).rejects.toThrow(message);
});

test('warns about the roles that a shorter key_lifetime cannot cover', async () => {
  const mount = await openMount();
  await mount.request('write', 'role/long', { template: '/long', ttl: '16h' });
  const { warnings } = await mount.request('write', 'config', { key_lifetime: '12h' });
  expect(warnings?.at(-1)).toMatch(/28800s.*: long\.$/);
});

test('for ten years with restores, each SVID has its full TTL and is trusted from three refreshes earlier until it expires', async () => {
  // The refresh hint, one step, is the largest that this key_lifetime allows. The TTL is the largest in whole steps.
  const stepHours = 876;
  const ttlSteps = 6;
  const mount = await openMount(
    { key_lifetime: '8760h', bundle_refresh_hint: `${stepHours}h` },
    { maxLeaseTtlSeconds: 1e9 },
  );
  await mount.request('write', 'role/web', { ttl: `${ttlSteps * stepHours}h` });
  const history = [];
  for (let step = 0; step < 100; step++) {
    const bundle = await readBundle(mount);
    const svid = await mintCertificate(mount);
    expect(svid.validToDate.getTime() - mount.nowMs()).toBe(ttlSteps * stepHours * hourMs);
    history.push({ bundle, svid, kid: decodeProtectedHeader(await mintToken(mount)).kid });
    if (step % 17 === 16) mount.markRollback();
    mount.advance(stepHours * hourMs - (step % 17 === 16 ? 1 : 0));
    await mount.runDue();
  }
  for (const [step, { svid, kid }] of history.entries())
    for (const { bundle } of [history[Math.max(0, step - 3)], history[step + ttlSteps - 1]].filter(
      (one) => one !== undefined,
    ))
      expect([step, isTrusted(svid, bundle), bundle.keys.some((key) => key.kid === kid)]).toEqual([step, true, true]);
  expect(new Set(history.map(({ kid }) => kid)).size).toBe(10);
  expect(Math.max(...history.map(({ bundle }) => bundle.keys.length))).toBe(4);
});

test('two leaders that take the same step leave one successor', async () => {
  const mount = await openMount();
  for (const hours of [24, 8]) {
    mount.advance(hours * hourMs);
    const reads = new ReadSet();
    const call = mount.call();
    const late = await runTimer({ ...call, state: reads.track(call.mount.id, call.state) });
    await mount.runDue();
    expect(mount.record({ ...late, expects: reads.takeForDecision(call.mount.id, late) }).kind).toBe('conflict');
    const { keys } = await readBundle(mount);
    // A timer can also run again after its step was recorded.
    mount.record(await runTimer(mount.call()));
    expect((await readBundle(mount)).keys).toEqual(keys);
    expect(keys).toHaveLength(4);
  }
});

test("deletes an issuer's keys a day after it expires", async () => {
  const mount = await openMount();
  const { caKey, jwtKey } = requireIssuers(mount.state.readable).active;
  const findKeys = (): boolean[] =>
    [caKey, jwtKey].map((key) =>
      mount.state.entries().some(([, value]) => Buffer.from(value).includes(Buffer.from(key.reveal()))),
    );
  await pass(mount, 71);
  expect(findKeys()).toEqual([true, true]);
  await pass(mount, 1);
  expect(findKeys()).toEqual([false, false]);
});

test.each([
  ['config', true],
  ['rotation/taint', false],
])(
  'a write to %s right after a rewind leaves a valid issuer, which is the earlier one: %s',
  async (path, isEarlier) => {
    const mount = await openMount();
    const bundle = await readBundle(mount);
    mount.jump(1000 * hourMs);
    await mount.runDue();
    mount.rewind(1000 * hourMs);
    await expect(mintCertificate(mount)).rejects.toMatchObject({ code: 'unavailable' });
    await mount.request('write', path);
    await mount.runDue();
    expect(isTrusted(await mintCertificate(mount), bundle)).toBe(isEarlier);
    expect((await readBundle(mount)).keys).toHaveLength(2);
  },
);

test('after a restore, the sequence jumps forward and a successor waits for verifiers', async () => {
  const mount = await openMount();
  await pass(mount, 24);
  mount.advance(7.5 * hourMs);
  mount.markRollback();
  expect((await readBundle(mount)).spiffe_sequence).toBe(mount.nowMs());
  await pass(mount, 2.9);
  expect((await mount.request('read', 'rotation')).data).toMatchObject({
    stage: 'prepared',
    delayed_by: expect.stringContaining('verifiers'),
  });
  await pass(mount, 0.1);
  expect(await readStage(mount)).toBe('active');
});

test.each([0, 24])('recovers from an outage that began after %i hours and outlasted every issuer', async (hours) => {
  const mount = await openMount();
  await pass(mount, hours);
  mount.advance(100 * hourMs);
  await expect(mintCertificate(mount)).rejects.toMatchObject({ code: 'unavailable' });
  await mount.runDue();
  const bundle = await readBundle(mount);
  expect([isTrusted(await mintCertificate(mount), bundle), bundle.keys.length]).toEqual([true, 2]);
});

test('publishes a key with a new algorithm before it signs', async () => {
  const mount = await openMount();
  const { warnings } = await mount.request('write', 'config', { jwt_signing_algorithm: 'ES384' });
  expect(warnings?.[0]).toContain('signs from 2026-01-01T16:00:00.000Z');
  expect(decodeProtectedHeader(await mintToken(mount)).alg).toBe('ES256');
  const { keys } = await readBundle(mount);
  await pass(mount, 16);
  expect(decodeProtectedHeader(await mintToken(mount))).toMatchObject({ alg: 'ES384', kid: keys.at(-1)?.kid });
});

test('taint removes every earlier key from the bundle', async () => {
  const mount = await openMount();
  await pass(mount, 24);
  const before = await readBundle(mount);
  const svid = await mintCertificate(mount);
  await mount.request('write', 'rotation/taint');
  const after = await readBundle(mount);
  expect(after.spiffe_sequence).toBeGreaterThan(before.spiffe_sequence);
  expect([isTrusted(svid, after), isTrusted(await mintCertificate(mount), after), after.keys.length]).toEqual([
    false,
    true,
    2,
  ]);
});

test.each([
  ['until it has the new bundle', 34],
  ['for at most four hours', 36],
])('waits for a late reporter %s', async (_, activationHour) => {
  const mount = await openMount();
  let { spiffe_sequence: sequence } = await readBundle(mount);
  for (let hour = 0; hour < activationHour; hour++) {
    if (hour === 33) {
      const { data } = await mount.request('read', 'rotation');
      expect(data).toMatchObject({ stage: 'prepared', late_reporters: [{ name: 'web-1', sequence }] });
      if (activationHour === 34) sequence = (await readBundle(mount)).spiffe_sequence;
    }
    await mount.request('write', 'trust_bundle/report', { sequence, name: 'web-1' });
    if (hour >= 24) expect(await readStage(mount)).toBe('prepared');
    await pass(mount, 1);
  }
  expect(await readStage(mount)).toBe('active');
});

test('publishes an event if the bundle changes, and only then', async () => {
  const mount = await openMount();
  expect((await mount.decide('write', 'config', { bundle_refresh_hint: '1m' })).events).toBeUndefined();
  const events = [{ type: 'spiffe/trust-bundle-change', path: 'trust_bundle/web' }];
  expect(await mount.decide('write', 'rotation/taint')).toMatchObject({ events });
  mount.advance(24 * hourMs);
  expect(await runTimer(mount.call())).toMatchObject({ events });
});

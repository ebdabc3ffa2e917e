import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Change, DisturbedEngine } from './test-servers/disturbed-engine.fixture.ts';
import { disturbances } from './test-servers/disturbances.fixture.ts';
import { type RealDatabase, realDatabases } from './test-servers/real-databases.fixture.ts';

// Injects a connection failure, database failure or request abort at each step of every operation. Afterwards, the
// accounts must match the active leases and every stored password must work. All operations connect the same way, so
// only the first is tested at every connection step.

let disturbed: DisturbedEngine;

const changes: { readonly [what: string]: Change } = {
  'an account is created': (engine) => engine.request('read', 'creds/app'),
  'an account is renewed': async (engine, lease) => void (await engine.renew(lease, 60)),
  'an account is revoked': async (engine, lease) => {
    disturbed.returned(lease);
    await engine.revoke(lease);
  },
  'the root password is rotated': (engine) => engine.request('write', 'rotate-root/db'),
  'a static role\'s password is rotated': (engine) => engine.request('write', 'rotate-role/fixed'),
};

/** Upper bound on the protocol steps of any operation. */
const stepsMax = 60;

describe.each(Object.entries(realDatabases))('%s', (name, start) => {
  let server: RealDatabase | undefined;
  beforeAll(async () => {
    server = await start();
    if (server !== undefined) disturbed = await DisturbedEngine.start(server);
  }, 120_000);
  afterAll(async () => {
    if (server === undefined) return;
    await disturbed.stop();
    await server.stop();
  });

  const cases = Object.entries(changes).flatMap(([change, run]) =>
    Object.entries(disturbances).map(([what, disturbance]) => ({ change, what, run, disturbance })),
  );
  test.for(cases)('while $change, $what', { timeout: 300_000 }, async ({ change, run, disturbance }, context) => {
    if (server === undefined) context.skip(`${name} is not installed`);
    const first = change === Object.keys(changes)[0] ? 1 : disturbed.connectingSteps;
    for (let at = first; at <= stepsMax; at++) {
      const isMet = await disturbed.disturb(run, disturbance, at);
      await disturbed.settle();
      await disturbed.check();
      await disturbed.clear();
      if (!isMet) return;
    }
    expect.unreachable();
  });
});

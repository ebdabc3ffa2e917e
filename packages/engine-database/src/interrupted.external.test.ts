import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type DatabaseOperation, EngineFaultHarness } from './test-servers/fault-harness.fixture.ts';
import { faultScenarios } from './test-servers/fault-scenarios.fixture.ts';
import { type DatabaseTestServer, databaseTestServers } from './test-servers/real-databases.fixture.ts';

// Injects a connection failure, database failure or request abort at each message that an operation sends to the
// database. Afterwards, the accounts must match the active leases and every stored password must work. All operations
// connect the same way, so faults during connection setup are tested with the first operation only.

let harness: EngineFaultHarness;

const changes: { readonly [what: string]: DatabaseOperation } = {
  'an account is created': (engine) => engine.request('read', 'creds/app'),
  'an account is renewed': async (engine, lease) => {
    await engine.renew(lease, 60);
  },
  'an account is revoked': async (engine, lease) => {
    harness.markRevoked(lease);
    await engine.revoke(lease);
  },
  'the root password is rotated': (engine) => engine.request('write', 'rotate-root/db'),
  "a static role's password is rotated": (engine) => engine.request('write', 'rotate-role/fixed'),
};

/** Upper bound on the number of messages that any operation sends to the database. */
const stepsMax = 60;

describe.each(Object.entries(databaseTestServers))('%s', (name, start) => {
  let server: DatabaseTestServer | undefined;
  beforeAll(async () => {
    server = await start();
    if (server !== undefined) harness = await EngineFaultHarness.start(server);
  });
  afterAll(async () => {
    if (server === undefined) return;
    await harness.stop();
    await server.stop();
  });

  const cases = Object.entries(changes).flatMap(([change, run]) =>
    Object.entries(faultScenarios).map(([what, scenario]) => ({ change, what, run, disturbance: scenario })),
  );
  test.for(cases)('while $change, $what', async ({ change, run, disturbance: scenario }, context) => {
    if (server === undefined) context.skip(`${name} is not installed`);
    const first = change === Object.keys(changes)[0] ? 1 : harness.connectingSteps;
    for (let step = first; step <= stepsMax; step++) {
      const isMet = await harness.runWithFault(run, scenario, step);
      await harness.settle();
      await harness.check();
      await harness.clear();
      if (!isMet) return;
    }
    expect.unreachable();
  });
});

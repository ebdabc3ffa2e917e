import { randomBytes } from 'node:crypto';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { Secret } from '@lockstep/contract/secret';
import { createConformanceChecks } from '@lockstep/database-plugin/conformance';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RedisTestServer, startRedis } from '../test-servers/redis.fixture.ts';
import { redis } from './redis.ts';

let server: RedisTestServer | undefined;
beforeAll(async () => {
  server = await startRedis();
}, 30_000);
afterAll(async () => {
  await server?.stop();
});

const kit = createConformanceChecks(() => {
  const { port, admin } = server ?? expect.unreachable();
  return {
    kind: redis,
    details: {
      fields: { host: '127.0.0.1', port, username: admin.username },
      password: Secret.fromText(admin.password),
    },
    creationStatements: ['["~{{name}}:*", "+@read", "+ping"]'],
    brokenStatements: ['+@nonsense'],
    generateUsername: () => `V_${generateAlphanumeric(randomBytes, 12)}`,
  };
});
test.for(kit)('$name', async ({ run }, context) => {
  if (server === undefined) context.skip('neither valkey-server nor redis-server is installed');
  await run();
});

test.each([
  [{}, /host cannot be empty/],
  [{ host: 'h', port: 70_000 }, /port must be from 1 to 65535/],
  [{ host: 'h', tls: 'maybe' }, /tls must be true or false/],
])('rejects %o', (fields, expectedError) => {
  expect(() => redis.open({ fields, password: undefined })).toThrow(expectedError);
});

import { randomBytes } from 'node:crypto';
import { drawName } from '@lockstep/contract/draw-name';
import { Secret } from '@lockstep/contract/secret';
import { conformanceChecks } from '@lockstep/database-plugin/conformance';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RealRedis, startRedis } from '../test-servers/redis.fixture.ts';
import { redis } from './redis.ts';

let server: RealRedis | undefined;
beforeAll(async () => {
  server = await startRedis();
}, 30_000);
afterAll(async () => {
  await server?.stop();
});

const kit = conformanceChecks(() => {
  const { port, admin } = server ?? expect.unreachable();
  return {
    kind: redis,
    details: {
      fields: { host: '127.0.0.1', port, username: admin.username },
      password: Secret.fromText(admin.password),
    },
    creationStatements: ['["~{{name}}:*", "+@read", "+ping"]'],
    brokenStatements: ['+@nonsense'],
    drawUsername: () => `V_${drawName(randomBytes, 12)}`,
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
])('rejects %o', (fields, why) => {
  expect(() => redis.open({ fields, password: undefined })).toThrow(why);
});

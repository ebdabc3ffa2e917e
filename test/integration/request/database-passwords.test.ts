import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type RealDatabase, realDatabases } from '@lockstep/engine-database/test-servers/real-databases.fixture';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { AdminAnswer } from '@lockstep/dev-cluster/admin-call';
import { openRealNode, type RealNode } from '../../support/real-node.fixture.ts';

// Database passwords pass through failing statements, unreachable servers and rejected logins. They may appear only in
// the response to the client that requested them.

const wrongPassword = 'canary-wrong-password';
let node: RealNode;
beforeAll(async () => {
  node = await openRealNode();
  await node.call('POST', 'sys/mounts/database', { body: { type: 'database' } });
}, 60_000);
afterAll(async () => {
  await node.close();
});

describe.each(Object.entries(realDatabases))('%s', (name, start) => {
  let server: RealDatabase | undefined;
  beforeAll(async () => {
    server = await start();
  }, 120_000);
  afterAll(async () => {
    await server?.stop();
  });

  test('leaks no password to logs, audit, errors, metrics, process arguments or files', { timeout: 240_000 }, async (context) => {
    if (server === undefined) return context.skip(`${name} is not installed`);
    const refusals: AdminAnswer[] = [];
    const refused = async (path: string, body?: { readonly [field: string]: unknown }): Promise<void> => {
      const answer = await (path.startsWith('database/creds/')
        ? node.call('GET', path)
        : node.call('POST', path, body === undefined ? {} : { body }));
      expect(answer.status, path).toBeGreaterThanOrEqual(400);
      refusals.push(answer);
    };
    const given = async (method: string, path: string, body?: object): Promise<AdminAnswer> => {
      const answer = await node.call(method, path, body === undefined ? {} : { body: { ...body } });
      expect(answer.status, answer.text).toBeLessThan(300);
      return answer;
    };

    const connection = { ...server.connection(server.port), allowed_roles: '*' };
    await refused('database/config/db', { ...connection, password: wrongPassword });
    await given('POST', 'database/config/db', connection);
    await given('POST', 'database/rotate-root/db');
    const role = { db_name: 'db', creation_statements: [server.creationStatement] };
    await given('POST', 'database/roles/app', role);
    await given('POST', 'database/roles/broken', { ...role, creation_statements: ["{{password}} '{{password}}'"] });
    await server.makeAccount('fixed');
    await given('POST', 'database/static-roles/fixed', { db_name: 'db', username: 'fixed', rotation_period: '24h' });

    const secrets = [wrongPassword, String(connection['password' as never])];
    const keep = ({ body }: AdminAnswer): void => {
      const { password } = body['data'] as { readonly password: string };
      expect(password).toMatch(/.{12,}/);
      secrets.push(password);
    };
    keep(await given('GET', 'database/static-creds/fixed'));
    await given('POST', 'database/rotate-role/fixed');
    keep(await given('GET', 'database/static-creds/fixed'));
    const issued = await given('GET', 'database/creds/app');
    keep(issued);
    await given('POST', `database/try/db/app`);
    await refused('database/creds/broken');
    await given('POST', 'sys/leases/renew', { lease_id: issued.body['lease_id'] });
    await given('POST', 'sys/leases/revoke', { lease_id: issued.body['lease_id'], sync: true });
    keep(await given('GET', 'database/creds/app'));
    await server.stop();
    server = undefined;
    await refused('database/creds/app');
    await refused('database/rotate-role/fixed');
    await refused('database/config/db', { ...connection, password: wrongPassword });

    const places: { readonly [place: string]: string } = {
      log: node.logged,
      audit: node.audited,
      errors: JSON.stringify(refusals),
      metrics: (await node.call('GET', 'sys/metrics')).text,
      processes: execFileSync('ps', ['-A', '-o', 'args'], { encoding: 'utf8' }),
      files: filesUnder(dirname(node.config.dataDirectory)),
    };
    for (const [place, text] of Object.entries(places)) {
      expect(text.length, place).toBeGreaterThan(0);
      for (const secret of secrets) expect(text.includes(secret), `${secret} in ${place}`).toBe(false);
    }
  });
});

function filesUnder(folder: string): string {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'latin1'))
    .join('\n');
}

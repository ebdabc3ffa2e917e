import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  type DatabaseTestServer,
  databaseTestServers,
} from '@lockstep/engine-database/test-servers/real-databases.fixture';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { TestResponse } from '../../support/test-client.ts';

// Database passwords pass through failing statements, unreachable servers and rejected logins. They may appear only in
// the response to the client that requested them.

const wrongPassword = 'canary-wrong-password';
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/database', { body: { type: 'database' } });
});
afterAll(async () => {
  await node.close();
});

/** Returns the command lines of this process and its descendants. Other tests use the same passwords concurrently. */
function readOwnProcessArguments(): string {
  const rows = execFileSync('ps', ['-A', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' }).trim().split('\n');
  const processes = rows.map((row) => ({ row, ids: row.trim().split(/\s+/, 2).map(Number) }));
  const own = new Set([process.pid]);
  for (const parent of own)
    for (const {
      ids: [pid = 0, ppid],
    } of processes)
      if (ppid === parent) own.add(pid);
  return processes.flatMap(({ row, ids: [pid = 0] }) => (own.has(pid) ? [row] : [])).join('\n');
}

describe.each(Object.entries(databaseTestServers))('%s', (name, start) => {
  let server: DatabaseTestServer | undefined;
  beforeAll(async () => {
    server = await start();
  });
  afterAll(async () => {
    await server?.stop();
  });

  test('leaks no password to logs, audit, errors, metrics, process arguments or files', async (context) => {
    if (server === undefined) return context.skip(`${name} is not installed`);
    const failures: TestResponse[] = [];
    const expectFailure = async (path: string, body?: { readonly [field: string]: unknown }): Promise<void> => {
      const response = await (path.startsWith('database/creds/')
        ? node.call('GET', path)
        : node.call('POST', path, body === undefined ? {} : { body }));
      expect(response.status, path).toBeGreaterThanOrEqual(400);
      failures.push(response);
    };
    const expectSuccess = async (method: string, path: string, body?: object): Promise<TestResponse> => {
      const response = await node.call(method, path, body === undefined ? {} : { body: { ...body } });
      expect(response.status, response.text).toBeLessThan(300);
      return response;
    };

    const connection = { ...server.connection(server.port), allowed_roles: '*' };
    await expectFailure('database/config/db', { ...connection, password: wrongPassword });
    await expectSuccess('POST', 'database/config/db', connection);
    await expectSuccess('POST', 'database/rotate-root/db');
    const role = { db_name: 'db', creation_statements: [server.creationStatement] };
    await expectSuccess('POST', 'database/roles/app', role);
    await expectSuccess('POST', 'database/roles/broken', {
      ...role,
      creation_statements: ["{{password}} '{{password}}'"],
    });
    await server.createAccount('fixed');
    await expectSuccess('POST', 'database/static-roles/fixed', {
      db_name: 'db',
      username: 'fixed',
      rotation_period: '24h',
    });

    const secrets = [wrongPassword, String(connection['password' as never])];
    const collectPassword = ({ body }: TestResponse): void => {
      const { password } = body['data'] as { readonly password: string };
      expect(password).toMatch(/.{12,}/);
      secrets.push(password);
    };
    collectPassword(await expectSuccess('GET', 'database/static-creds/fixed'));
    await expectSuccess('POST', 'database/rotate-role/fixed');
    collectPassword(await expectSuccess('GET', 'database/static-creds/fixed'));
    const issued = await expectSuccess('GET', 'database/creds/app');
    collectPassword(issued);
    await expectSuccess('POST', `database/try/db/app`);
    await expectFailure('database/creds/broken');
    await expectSuccess('POST', 'sys/leases/renew', { lease_id: issued.body['lease_id'] });
    await expectSuccess('POST', 'sys/leases/revoke', { lease_id: issued.body['lease_id'], sync: true });
    collectPassword(await expectSuccess('GET', 'database/creds/app'));
    await server.stop();
    server = undefined;
    await expectFailure('database/creds/app');
    await expectFailure('database/rotate-role/fixed');
    await expectFailure('database/config/db', { ...connection, password: wrongPassword });

    const outputs: { readonly [output: string]: string } = {
      log: node.logged,
      audit: node.audited,
      errors: JSON.stringify(failures),
      metrics: (await node.call('GET', 'sys/metrics')).text,
      processes: readOwnProcessArguments(),
      files: readAllFiles(dirname(node.config.dataDirectory)),
    };
    for (const [output, text] of Object.entries(outputs)) {
      expect(text.length, output).toBeGreaterThan(0);
      for (const secret of secrets) expect(text.includes(secret), `${secret} in ${output}`).toBe(false);
    }
  });
});

function readAllFiles(folder: string): string {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'latin1'))
    .join('\n');
}

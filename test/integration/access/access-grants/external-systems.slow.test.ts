import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { enrollAppRole, hasValidToken, issueSecretId, mintJwt, setUpFleet } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { startContainment } from '../containment/containment.fixture.ts';
import { PluginDirectory } from '../../api/plugins/scripted-mounts.fixture.ts';
import { allow, createTeam, decide } from './team.fixture.ts';

const directory = new PluginDirectory();
const [node, database] = await Promise.all([
  startTestNode({ hasTls: true, settings: directory.settings }),
  startPostgresql(),
]);
const root = node.client;
const sourceVault = createServer((_request, response) => response.end('{"sealed":false,"data":{}}'));

beforeAll(() => setUpFleet(root, database));
afterAll(async () => {
  await node.close();
  await database.stop();
  sourceVault.close();
  directory[Symbol.dispose]();
});

test("a database's client certificate and its logins end with the access grant or a containment", async () => {
  await root.write('sys/mounts/ca', { type: 'pki' });
  const ca = await root.write<{ certificate: string; private_key: string }>('ca/root/generate/exported', {
    common_name: 'Databases',
    key_type: 'ec',
  });
  await root.write('database/roles/tls', {
    db_name: 'main',
    creation_statements: 'CREATE ROLE "{{name}}" LOGIN',
    credential_type: 'client_certificate',
    credential_config: { ca_cert: ca.certificate, ca_private_key: ca.private_key, key_type: 'ec' },
  });
  await root.write('auth/cert/certs/databases', { certificate: ca.certificate });
  const issue = async (client: TestClient): Promise<TestClient> => {
    const issued = await client.read<{ client_certificate: string; private_key: string }>('database/creds/tls');
    return client.with({ cert: issued.client_certificate, key: issued.private_key });
  };
  const { mia, grant } = await createTeam(root, 'database/creds/tls');
  const id = await grant();
  const granted = await issue(mia);
  const stolen = await issue(await enrollAppRole(root, 'thief'));
  const logins = [await granted.obtainToken('auth/cert/login'), await stolen.obtainToken('auth/cert/login')];
  await decide(mia, id, 'end');
  await startContainment(root, 'entity:thief');
  expect(await Promise.all(logins.map((login) => hasValidToken(login)))).toEqual([false, false]);
  await expect(granted.obtainToken('auth/cert/login')).rejects.toThrow('permission denied');
  expect(new X509Certificate(granted.options.cert ?? '').validToDate.getTime() - Date.now()).toBeLessThan(301_000);
});

describe('a mount whose credentials have no links', () => {
  const refusal = 'temporary access does not apply';

  beforeAll(async () => {
    await directory.mount(node, 'acme');
    await directory.mount(node, 'sso', { type: 'auth' });
    await once(sourceVault.listen(0, '127.0.0.1'), 'listening');
    await root.write('sys/forwarding', {
      address: `http://127.0.0.1:${Object(sourceVault.address()).port}`,
      token: 'a',
    });
    await root.write('sys/mounts/old-kv', { type: 'kv-v2' });
    for (const mount of ['old', 'old-kv', 'auth/old'])
      await root.write(`sys/forwarding/mounts/${mount}`, { revert: true });
  });

  test.each(['acme/creds/a', 'auth/sso/data/a', 'old/creds/a', 'auth/old/role/a/secret-id'])(
    'allows %s only with standing access',
    async (path) => {
      const { name, mia, grant } = await createTeam(root, '*');
      await grant();
      const derived = await mia.obtainToken('auth/approle/login', await issueSecretId(mia, 'jobs'));
      const body = { ttl: 60 };
      for (const client of [mia, derived]) await expect(client.write(path, body)).rejects.toThrow(refusal);
      await root.write(`sys/policy/${name}-own`, allow(path));
      await root.write(`identity/group/name/${name}-mia`, { policies: `${name}-own` });
      await mia.write(path, body);
    },
  );

  test('issues AWS credentials under an access grant only while the mount allows that', async () => {
    await root.write('sys/mounts/aws', { type: 'aws' });
    const tune = (value: string) => root.write('sys/mounts/aws/tune', { options: { allow_temporary_access: value } });
    const { mia, grant } = await createTeam(root, 'aws/*');
    await grant();
    const expectError = async (message: string): Promise<void> => {
      for (const path of ['aws/creds/a', 'aws/sts/a']) {
        await expect(mia.read(path)).rejects.toThrow(message);
        await expect(mia.write(path)).rejects.toThrow(message);
      }
    };
    await expectError(refusal);
    await mia.write('aws/config/lease', { lease: '1h', lease_max: '1h' });
    await expect(tune('yes')).rejects.toThrow('must be true or false');
    await tune('true');
    await expectError('not found');
    await tune('false');
    await expectError(refusal);
  });

  test("forwards no login with an access grant's JWT", async () => {
    const { mia, grant } = await createTeam(root, 'spiffe/*');
    const id = await grant();
    const standing = await mintJwt(root, 'orders');
    const temporary = await mintJwt(mia, 'orders');
    const anonymous = root.with({ token: '' });
    await anonymous.write('auth/old/login', { jwt: standing });
    for (const client of [anonymous, mia])
      await expect(client.write('auth/old/login', { jwt: temporary })).rejects.toThrow(refusal);
    await decide(mia, id, 'end');
    await expect(anonymous.write('auth/old/login', { jwt: temporary })).rejects.toThrow(refusal);
  });

  // Vault and OpenBao log in with each of these forms.
  test("recognizes an access grant's JWT with white space, and in JSON serialization", async () => {
    const { mia, grant } = await createTeam(root, 'spiffe/*');
    await grant();
    const [header, payload, signature] = (await mintJwt(mia, 'orders')).split('.');
    for (const jwt of [
      `${header}.\u205f${payload}.${signature}`,
      JSON.stringify({ protected: header, payload, signature }),
      `\u0085${JSON.stringify({ protected: header, 'pay load': payload, 'pay\ufeffload': 'a.b', signature })}`,
    ])
      await expect.soft(root.with({ token: '' }).write('auth/old/login', { jwt })).rejects.toThrow(refusal);
  });

  test("forwards a read of a CA's certificate without a token during an access grant", async () => {
    const { mia, grant } = await createTeam(root, 'old/*');
    await grant();
    const received = once(sourceVault, 'request');
    await mia.read('old/cert/ca');
    expect((await received)[0].headers).not.toHaveProperty('x-vault-token');
  });

  test('allows temporary access to forwarded KV secrets, and to a plugin that an operator has exempted', async () => {
    const { mia, grant } = await createTeam(root, '*');
    await grant();
    await mia.read('old-kv/data/a');
    await root.write('sys/mounts/acme/tune', { options: { allow_temporary_access: 'true' } });
    expect(await mia.write('acme/creds/a', { ttl: 3_600 }, 'lease_duration')).toBeLessThanOrEqual(300);
  });
});

import type { JsonObject } from '@lockstep/contract/json';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

/** Produces the facts and fields that only `lockstep import vault --raw` records. */
export async function runRawImportScenario(
  send: (request: RecordedRequest) => Promise<{ readonly data?: JsonObject }>,
): Promise<void> {
  const write = async (path: string, data: { readonly [name: string]: unknown } = {}): Promise<JsonObject> =>
    (await send({ operation: 'write', path, data })).data ?? {};
  await write('sys/auth/imported', { type: 'approle' });
  await write('auth/imported/role/web');
  const secretId = { hmac: 'ab'.repeat(32), accessor: 'imported', created_ms: 1, expires_ms: 0 };
  for (const num_uses of [3, 2])
    await write('auth/imported/import/secret-ids/web', {
      hmac_secret: 'key',
      credentials: [{ ...secretId, num_uses }],
    });

  await write('sys/mounts/imported-pki', { type: 'pki' });
  await write('imported-pki/root/generate/internal', { common_name: 'imported', key_type: 'ec' });
  await write('imported-pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: 600, no_store: true });
  const { certificate } = await write('imported-pki/issue/web', { common_name: 'web' });
  await write('imported-pki/import/certs', { certificates: [{ certificate, revocation_time: 1 }] });

  await write('sys/mounts/imported-database', { type: 'database' });
  await write('imported-database/import/config/shop', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/shop',
    username: 'admin',
    password: 'root-password',
    allowed_roles: '*',
  });
  const role = { db_name: 'shop', username: 'billing', rotation_period: '1h', password: 'a', last_rotation_ms: 1 };
  await write('imported-database/import/static-roles/billing', role);

  const entity = await write('identity/entity', { name: 'imported' });
  await write(`identity/import/subjects/${entity['id'] as string}`, {
    subject: '00000000-0000-0000-0000-000000000001',
  });
}

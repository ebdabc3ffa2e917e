// Fills a node with many secrets, leases and certificates, for tests and benchmarks of lists and searches.
import type { PostgresqlTestServer } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { enrollAppRole, setUpFleet } from './fleet.fixture.ts';
import { logInNewUser } from './tenants.fixture.ts';
import type { TestClient } from './test-client.ts';

/** Concurrent requests. They share log entries, which makes seeding faster. */
const seedConcurrency = 32;

/** The last item of each kind, which a search can look for. */
export interface LargeInventory {
  /** The path is relative to `secret/`. `ticket` is a value of its custom metadata. */
  readonly secret: { readonly path: string; readonly ticket: string };
  /** The only lease of the user `mia`. The AppRole `batch` holds the others. */
  readonly lease: { readonly id: string; readonly username: string; readonly holder: string };
  readonly certificate: { readonly name: string; readonly serial: string };
}

/**
 * Calls `setUpFleet`, and creates `count` secrets, leases of `database/creds/app`, and certificates of `pki/`.
 * Half of the secrets are in `flat/`, and the others are in folders of ten below `teams/`.
 */
export async function seedLargeInventory(
  root: TestClient,
  database: PostgresqlTestServer,
  count = 10_000,
): Promise<LargeInventory> {
  await setUpFleet(root, database);
  // Hashing a password for each account would take most of the time.
  await root.write('database/roles/app', { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"' });
  const machine = await enrollAppRole(root, 'batch');
  const { session: mia } = await logInNewUser(root, 'mia', ['all']);
  const writeSecret = async (at: number): Promise<LargeInventory['secret']> => {
    const path = at % 2 === 0 ? `flat/key-${at}` : `teams/app-${Math.floor(at / 20)}/key-${at}`;
    const ticket = `OPS-${at}`;
    await root.write(`secret/data/${path}`, { data: { value: `made-up-${at}` } });
    await root.write(`secret/metadata/${path}`, { custom_metadata: { ticket } });
    return { path, ticket };
  };
  const issueCertificate = async (at: number): Promise<LargeInventory['certificate']> => {
    const name = `host-${at}.example.com`;
    const request = { common_name: name, ttl: `${24 + (at % 600)}h` };
    return { name, serial: String(await root.write('pki/issue/web', request, 'data.serial_number')) };
  };
  let next = 1;
  const work = async (): Promise<void> => {
    for (let at = next++; at < count; at = next++)
      await Promise.all([writeSecret(at), issueCertificate(at), machine.read('database/creds/app')]);
  };
  await Promise.all(Array.from({ length: seedConcurrency }, work));
  const { lease_id: id, data } = JSON.parse((await mia.call('GET', 'database/creds/app')).text);
  return {
    secret: await writeSecret(count),
    lease: { id, username: data.username, holder: 'mia' },
    certificate: await issueCertificate(count),
  };
}

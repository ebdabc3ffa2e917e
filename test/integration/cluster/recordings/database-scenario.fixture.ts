import { type DatabaseFact, databaseFacts, connectionCodec } from '@lockstep/engine-database/facts.generated';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

const credential = { rotation: 1, username: 'billing', secret: Buffer.from('static-password'), sinceMs: 1 };

/** Facts that are recorded directly because producing them would require a real database. */
const facts: readonly DatabaseFact[] = [
  { type: 'connectionReset', name: 'shop' },
  { type: 'rootPasswordGenerated', connection: 'shop', password: Buffer.from('next-password') },
  { type: 'rootPasswordChanged', connection: 'shop', password: Buffer.from('next-password'), rotateAtMs: 0 },
  { type: 'rootRotationPostponed', connection: 'shop', rotateAtMs: 0 },
  { type: 'userLeased', username: 'v-root-reader-1', connection: 'shop' },
  { type: 'userLeased', username: 'v-root-reader-2', connection: 'shop' },
  { type: 'userDropped', username: 'v-root-reader-2', connection: 'shop', sweepAtMs: 4_102_444_800_000 },
  { type: 'userRenamed', username: 'v-root-reader-1', actualUsername: 'V_ROOT_READER_1' },
  { type: 'sweepStarted', connection: 'shop' },
  { type: 'orphansFound', connection: 'shop', usernames: ['v-root-reader-3'] },
  { type: 'connectionWritten', ...connectionCodec.initial, name: 'own', details: '{}', staticRole: 'admin' },
  ...['billing', 'gone', 'admin'].map(
    (name): DatabaseFact => ({
      type: 'staticRoleWritten',
      isRotatedBySource: false,
      name,
      connection: name === 'admin' ? 'own' : 'shop',
      username: name,
      secondUsername: '',
      rotationPeriodSeconds: 0,
      rotationSchedule: '0 3 * * SAT',
      rotationWindowSeconds: 3_600,
      rotationStatements: [],
      credentialType: 'password',
      credentialConfig: [],
      current: undefined,
      next: undefined,
      rotateAtMs: 0,
    }),
  ),
  { type: 'staticCredentialGenerated', role: 'billing', credential },
  { type: 'staticCredentialChanged', role: 'billing', rotation: 1, rotateAtMs: 4_102_444_800_000 },
  { type: 'staticCredentialGenerated', role: 'admin', credential },
  { type: 'staticCredentialChanged', role: 'admin', rotation: 1, rotateAtMs: 4_102_444_800_000 },
  { type: 'staticRotationPostponed', role: 'billing', rotateAtMs: 4_102_448_400_000 },
  { type: 'staticRoleDeleted', name: 'gone', isRejected: true },
];

export async function runDatabaseScenario(
  send: (request: RecordedRequest) => Promise<unknown>,
  record: (path: string, facts: readonly Uint8Array[]) => Promise<unknown>,
): Promise<void> {
  const write = async (path: string, data: { readonly [name: string]: unknown }): Promise<void> => {
    await send({ operation: 'write', path, data });
  };
  const policy = 'length = 24\nrule "charset" { charset = "abc" min-chars = 1 }';
  for (const name of ['long', 'gone']) await write(`sys/policies/password/${name}`, { policy });
  await send({ operation: 'delete', path: 'sys/policies/password/gone' });
  await write('sys/mounts/database', { type: 'database' });
  for (const name of ['shop', 'gone']) {
    await write(`database/config/${name}`, {
      plugin_name: 'postgresql-database-plugin',
      connection_url: 'postgresql://{{username}}:{{password}}@db.example.com/shop',
      username: 'lockstep',
      password: 'admin-password',
      allowed_roles: '*',
      verify_connection: false,
    });
    await write(`database/roles/${name}`, { db_name: 'shop', creation_statements: 'CREATE ROLE "{{name}}"' });
  }
  await send({ operation: 'delete', path: 'database/config/gone' });
  await send({ operation: 'delete', path: 'database/roles/gone' });
  await record(
    'database/',
    facts.map((fact) => databaseFacts.encode(fact)),
  );
}

export const databaseScenarioVerificationRequests: readonly RecordedRequest[] = [
  'database/config/shop',
  'database/roles/shop',
  'database/static-roles/billing',
  'sys/policies/password/long',
].map((path): RecordedRequest => ({ operation: 'read', path }));

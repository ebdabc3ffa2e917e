import { Secret } from '@lockstep/contract/secret';
import {
  type AwssecretsFact,
  awssecretsFacts,
  rotationCodec,
  userKeysCodec,
} from '@lockstep/engine-aws/facts.generated';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

const key = { id: 'AKIARECORDED', secret: Secret.fromText('recorded') };
/** In 2100, so that no timer of the recording calls AWS. */
const laterMs = 4_102_444_800_000;
const keys = { ...userKeysCodec.initial, current: key, rotatedMs: laterMs };

/** Facts that are recorded directly because producing them would require AWS. */
const facts: readonly AwssecretsFact[] = [
  ...['backup', 'gone'].map(
    (name): AwssecretsFact => ({
      type: 'staticRoleWritten',
      name,
      username: name,
      userId: name,
      rotationPeriodSeconds: 60,
      keys,
    }),
  ),
  {
    type: 'keysChanged',
    staticRole: 'backup',
    keys: { ...keys, rotation: { ...rotationCodec.initial, attempt: 'a' } },
  },
  { type: 'keyCreated', staticRole: 'backup', attempt: 'a', key: { ...key, id: 'AKIANEXT' } },
  {
    type: 'keysChanged',
    staticRole: 'backup',
    keys: { ...keys, current: { ...key, id: 'AKIANEXT' }, previousId: key.id },
  },
  { type: 'staticRoleDeleted', name: 'gone' },
  { type: 'userLeased', username: 'vault-1' },
  { type: 'userLeased', username: 'vault-2' },
  { type: 'userDeleted', username: 'vault-2', repeatAtMs: laterMs },
  { type: 'orphanScanStarted' },
  { type: 'entryStaged', key: 'leases/creds/a/b', value: Secret.fromText('{}') },
  { type: 'orphansFound', usernames: ['vault-3'] },
];

export async function runAwsScenario(
  send: (request: RecordedRequest) => Promise<unknown>,
  record: (path: string, facts: readonly Uint8Array[]) => Promise<unknown>,
): Promise<void> {
  const write = (path: string, data: { readonly [name: string]: unknown }): Promise<unknown> =>
    send({ operation: 'write', path, data });
  const endpoint = 'http://127.0.0.1:1';
  await write('sys/mounts/aws', { type: 'aws' });
  await write('aws/config/root', {
    access_key: 'AKIAROOT',
    secret_key: 'recorded',
    iam_endpoint: endpoint,
    sts_endpoint: endpoint,
  });
  await write('aws/config/lease', { lease: '1h', lease_max: '2h' });
  for (const name of ['deploy', 'gone'])
    await write(`aws/roles/${name}`, { credential_type: 'iam_user', iam_groups: 'deploy', iam_tags: 'team=shop' });
  await send({ operation: 'delete', path: 'aws/roles/gone' });
  await record(
    'aws/',
    facts.map((fact) => awssecretsFacts.encode(fact)),
  );
}

export const awsScenarioVerificationRequests: readonly RecordedRequest[] = [
  'aws/config/root',
  'aws/config/lease',
  'aws/roles/deploy',
  'aws/static-roles/backup',
].map((path): RecordedRequest => ({ operation: 'read', path }));

import { Secret } from '@lockstep/contract/secret';
import type { Reply } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';
import { webhookFacts } from '@lockstep/server/apply/webhooks/facts.generated';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { type ForwardingFact, forwardingFacts } from '@lockstep/engine-system/forwarding/facts.generated';
import { auditFacts } from '@lockstep/engine-system/audit/facts.generated';
import { type TokenFact, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { type CubbyholeFact, cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { type Lease, type LeaseFact, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { type HostFact, hostFacts, type JobScheduled } from '@lockstep/server/apply/facts.generated';
import { links } from './containment-scenario.fixture.ts';
import { recordPluginMount } from './plugin-scenario.fixture.ts';

const farFutureMs = 2 ** 42;
const renewal = { expiresMs: farFutureMs + 1, renewedMs: 2, payload: Buffer.from('who else') };

interface ScenarioContext {
  readonly send: (request: RecordedRequest) => Promise<Reply>;
  readonly record: (mount: MountId, facts: readonly Uint8Array[]) => Promise<void>;
  readonly mountId: (path: string) => MountId;
  readonly certificate: string;
}

/** Produces every fact type for users, identity, quotas, audit, forwarding, webhooks and leases. */
export async function runAccessScenario(context: ScenarioContext): Promise<void> {
  const write = async (path: string, data: { readonly [name: string]: unknown }): Promise<JsonObject> =>
    (await context.send({ operation: 'write', path, data })).data ?? {};
  await recordUserLogins(context, write);
  const entity = await write('identity/entity', { name: 'mia', policies: ['reader'], metadata: { team: 'web' } });
  const other = await write('identity/entity', { name: 'gone' });
  const { data: mounts = {} } = await context.send({ operation: 'read', path: 'sys/auth' });
  const { accessor } = mounts['people/'] as { readonly accessor: string };
  const alias = { mount_accessor: accessor, canonical_id: entity['id'] };
  await write('identity/entity-alias', { name: 'mia@example.com', ...alias });
  const { id: spare } = await write('identity/entity-alias', { name: 'spare', ...alias, canonical_id: other['id'] });
  await context.send({ operation: 'delete', path: `identity/entity-alias/id/${spare as string}` });
  await write('identity/group', { name: 'web', policies: ['reader'], member_entity_ids: [entity['id'], other['id']] });
  const merged = await write('identity/entity', { name: 'merged' });
  await write('identity/group', { name: 'gone', member_entity_ids: [merged['id']] });
  await write('identity/entity/merge', { to_entity_id: other['id'], from_entity_ids: [merged['id']] });
  await context.send({ operation: 'delete', path: 'identity/group/name/gone' });
  await context.send({ operation: 'delete', path: 'identity/entity/name/gone' });
  for (const role of ['nomad', 'gone'])
    await write(`auth/token/roles/${role}`, { allowed_policies: ['reader'], token_period: '1h' });
  await context.send({ operation: 'delete', path: 'auth/token/roles/gone' });
  for (const name of ['all', 'gone']) {
    await write(`sys/quotas/rate-limit/${name}`, { rate: 100_000, path: name === 'all' ? '' : 'secret/' });
    await context.send({ operation: 'read', path: `sys/quotas/rate-limit/${name}` });
  }
  await context.send({ operation: 'delete', path: 'sys/quotas/rate-limit/gone' });
  await write('sys/quotas/config', { rate_limit_exempt_paths: ['sys/health', 'secret/free'] });
  await recordShareBackups(context);
  await recordAuditConfig(context, write);
  await recordForwarding(context);
  await recordWebhooks(context);
  await recordLeases(context);
}

async function recordWebhooks({ send, record }: ScenarioContext): Promise<void> {
  const data = { url: 'https://127.0.0.1:1/', secret: `whsec_${'A'.repeat(32)}`, event_types: 'none' };
  for (const name of ['kept', 'gone', 'kept'])
    await send({ operation: 'write', path: `sys/events/webhooks/${name}`, data });
  await send({ operation: 'delete', path: 'sys/events/webhooks/gone' });
  const counts = { index: 1, count: 2, restoredMs: 0, delivered: 3, dropped: 4, gaps: 5, attempts: 6 };
  const progress = { ...counts, retryAtMs: 9, deliveredMs: 7, failedMs: 8, error: 'no answer' };
  await record(rootNamespaceMounts.event, [webhookFacts.encode({ type: 'webhookAdvanced', name: 'kept', progress })]);
}

async function recordShareBackups({ record }: ScenarioContext): Promise<void> {
  const shares = [{ fingerprint: 'ab'.repeat(20), encrypted: Buffer.from('a share') }];
  const retained = systemFacts.encode({ type: 'sharesBackedUp', nonce: 'a-rekey', shares });
  await record(rootNamespaceMounts.system, [retained, systemFacts.encode({ type: 'shareBackupDeleted' }), retained]);
}

async function recordForwarding({ record }: ScenarioContext): Promise<void> {
  const vault = { address: 'https://old.example.com', ca: 'PEM', token: 'old', timeoutSeconds: 30, isTrusted: true };
  const facts: readonly ForwardingFact[] = [
    { type: 'sourceVaultConfigured', ...vault },
    { type: 'mountForwarded', path: 'first/', isHeld: false, heldUntilMs: 0 },
    { type: 'sourceVaultRemoved' },
    { type: 'mountForwarded', path: 'second/', isHeld: true, heldUntilMs: 0 },
    { type: 'mountForwarded', path: 'third/', isHeld: false, heldUntilMs: 0 },
    { type: 'mountMoved', path: 'third/' },
    // Use a deadline in the far future so that it never expires during the scenario.
    { type: 'mountForwarded', path: 'fourth/', isHeld: true, heldUntilMs: 9_000_000_000_000 },
    { type: 'journalStarted', mount: 'fourth/', id: 'first' },
    { type: 'writeJournaled', mount: 'fourth/', path: 'data/a' },
    { type: 'journalEnded', mount: 'fourth/' },
    { type: 'journalStarted', mount: 'fourth/', id: 'second' },
    { type: 'writeJournaled', mount: 'fourth/', path: 'data/b' },
    { type: 'sourceVaultUsed', kind: 'request', mount: 'fourth/', operation: 'read', remoteAddress: '::1', timeMs: 1 },
    { type: 'mountStateSet', paths: ['first/', 'third/'], state: 'switched' },
    { type: 'mountStateSet', paths: ['first/'], state: '' },
  ];
  await record(
    rootNamespaceMounts.forwarding,
    facts.map((fact) => forwardingFacts.encode(fact)),
  );
  const imported = { type: 'importRecorded', state: 'renamed', source: 'old', localName: 'old-admin' } as const;
  await record(rootNamespaceMounts.system, [
    systemFacts.encode({ ...imported, path: 'sys/policies/acl/admin' }),
    systemFacts.encode({ ...imported, path: 'sys/policies/acl/root-of-old' }),
    systemFacts.encode({ type: 'importRecordDeleted', path: 'sys/policies/acl/root-of-old' }),
    ...['users/kept', 'users/gone'].map((path) =>
      systemFacts.encode({
        type: 'declaredValuesRecorded',
        mount: 'declared',
        path,
        key: Secret.fromText('key'),
        values: [{ name: 'password', hash: Secret.fromText('00'), isUnconfirmed: false }],
      }),
    ),
    systemFacts.encode({ type: 'declaredValuesDeleted', mount: 'declared', paths: ['users/gone'] }),
    systemFacts.encode({ type: 'clusterAddressSet', address: 'https://lockstep.example.com' }),
    systemFacts.encode({ type: 'standbyWaived', untilMs: 1 }),
    ...['hsm', 'gone'].map((name) =>
      systemFacts.encode({
        type: 'externalKeyConfigStored',
        name,
        plugin: 'pkcs11',
        connections: [
          { region: '', settings: [{ key: 'lib', value: 'softhsm' }], credential: Secret.fromText('1234') },
        ],
        keys: [
          { name: 'root', settings: [{ key: 'label', value: 'root' }], publicKey: Buffer.from('key'), grants: ['id'] },
        ],
      }),
    ),
    systemFacts.encode({ type: 'externalKeyConfigDeleted', name: 'gone' }),
  ]);
}

async function recordAuditConfig(
  { send, record }: ScenarioContext,
  write: (path: string, data: { readonly [name: string]: unknown }) => Promise<JsonObject>,
): Promise<void> {
  for (const name of ['collector', 'gone']) {
    const options = { address: 'audit.example.com:514', socket_type: 'udp' };
    await write(`sys/audit/${name}`, { type: 'socket', description: 'off this machine', options });
    await write(`sys/config/auditing/request-headers/x-${name}`, { hmac: name === 'gone' });
  }
  await send({ operation: 'delete', path: 'sys/audit/gone' });
  await send({ operation: 'delete', path: 'sys/config/auditing/request-headers/x-gone' });
  const head = {
    device: 'file',
    run: 'a-run',
    sequence: 7,
    hash: 'a-hash',
    timeMs: 1_770_000_000_000,
    nodeName: 'node-1',
  };
  await record(rootNamespaceMounts.audit, [auditFacts.encode({ type: 'chainHeadsReported', node: 1, heads: [head] })]);
}
/** A CRL with one entry, signed by a discarded test CA. */
const crl = `-----BEGIN X509 CRL-----
MIG6MGICAQEwCgYIKoZIzj0EAwIwDTELMAkGA1UEAwwCY2EXDTI2MTIxOTAyMTUy
MloXDTM1MDMwNzAyMTUyMlowFDASAgEBFw0yNjEyMTkwMjE1MjJaoA4wDDAKBgNV
HRQEAwIBAjAKBggqhkjOPQQDAgNIADBFAiEAh5omuejbDbN72Edge15SsOJa6UL7
1Z/yzLj7YtjyA8QCIHF62mA0Cpvuo76FOiBecSF8/Hw88wDnZfG/4+ZRXcjX
-----END X509 CRL-----
`;

async function recordUserLogins(
  { send, certificate }: ScenarioContext,
  write: (path: string, data: { readonly [name: string]: unknown }) => Promise<JsonObject>,
): Promise<void> {
  await write('sys/auth/people', { type: 'userpass' });
  for (const user of ['ada', 'gone'])
    await write(`auth/people/users/${user}`, { password: 'recorded', invited: user === 'ada' });
  await send({ operation: 'delete', path: 'auth/people/users/gone' });
  const refused = await write('auth/people/login/ada', { password: 'wrong' }).then(
    () => false,
    () => true,
  );
  if (!refused) throw new Error('a wrong password was accepted');
  await write('auth/people/login/ada', { password: 'recorded' });
  await write('sys/auth/cert', { type: 'cert' });
  for (const name of ['web', 'gone']) await write(`auth/cert/certs/${name}`, { certificate, allowed_names: 'web' });
  await write('auth/cert/certs/web', {
    allowed_organizations: 'shop',
    ocsp_max_retries: 0,
    ocsp_this_update_max_age: 60,
  });
  await send({ operation: 'delete', path: 'auth/cert/certs/gone' });
  await write('auth/cert/config', { disable_binding: true });
  for (const name of ['kept', 'gone']) await write(`auth/cert/crls/${name}`, { crl });
  await send({ operation: 'delete', path: 'auth/cert/crls/gone' });
}

/**
 * Records lease and mount lifecycle facts directly, because the recording has no external system to issue or revoke
 * credentials.
 */
async function recordLeases({ send, record, mountId }: ScenarioContext): Promise<void> {
  const tokenId = 'ab'.repeat(32);
  const token: readonly TokenFact[] = [
    { type: 'tokenDependentAdded', id: tokenId, namespace: '' },
    { type: 'dependentsCleanedUp', ids: [tokenId] },
    { type: 'sourcesScanned', namespace: 'root' },
  ];
  await record(rootNamespaceMounts.token, token.map(tokenFacts.encode));
  const value = Buffer.from('{"a":1}');
  const cubbyhole: readonly CubbyholeFact[] = [
    ...['kept', 'dropped'].map((path) => ({ type: 'valueStored', tokenId, path, value }) as const),
    { type: 'valueDeleted', tokenId, path: 'dropped' },
    { type: 'cubbyholesCleared', keys: [`${tokenId}/none`] },
  ];
  await record(rootNamespaceMounts.cubbyhole, cubbyhole.map(cubbyholeFacts.encode));

  await send({ operation: 'write', path: 'sys/mounts/closing', data: { type: 'kv' } });
  const mount = mountId('closing/');
  const lease: Omit<Lease, 'id'> = {
    batchToken: new Uint8Array(0),
    links,
    mount,
    tokenId,
    issuedMs: 1,
    expiresMs: farFutureMs,
    ttlSeconds: 60,
    maxTtlSeconds: 0,
    isRenewable: true,
    payload: Buffer.from('who'),
    renewedMs: 0,
    isRevoking: false,
    maxExpiresMs: farFutureMs + 10,
  };
  const ids = ['kept', 'ending', 'ended'].map((name) => `secret/creds/${name}`);
  const [retained = '', ending = '', ended = ''] = ids;
  const leases: readonly LeaseFact[] = [
    ...ids.map((id) => ({ type: 'leaseCreated', id, ...lease }) as const),
    { type: 'leaseRenewed', id: retained, ...renewal },
    { type: 'leaseRevocationsStarted', ids: [ending, ended] },
    { type: 'leasesDeleted', ids: [ended] },
  ];
  await record(rootNamespaceMounts.lease, leases.map(leaseFacts.encode));
  const closed: readonly SystemFact[] = [
    { type: 'mountClosed', id: mount },
    { type: 'mountDetached', id: 'recorded' },
  ];
  const moved: readonly SystemFact[] = [
    { type: 'mountMoved', id: mount, path: 'moved/', migration: 'recorded' },
    { type: 'remountCompleted', id: mount },
  ];
  await record(rootNamespaceMounts.system, [...moved, ...closed, ...plugins].map(systemFacts.encode));
  await recordPluginMount(record);
  await recordJob(record, { mount: rootNamespaceMounts.lease, key: `lease/${retained}`, atMs: farFutureMs + 2 });
}

async function recordJob(record: ScenarioContext['record'], due: JobScheduled): Promise<void> {
  const host: readonly HostFact[] = [
    { type: 'jobScheduled', ...due },
    { type: 'jobDeferred', ...due, attempts: 1, cause: 'the database is down', firstMs: 1 },
    { type: 'jobCompleted', ...due },
    { type: 'externalCallsAllowed', restoredIndex: 1, clusterId: 'recorded' },
    { type: 'timeRewound', byMs: 1 },
    { type: 'calendarTimersWoken', jobs: [due], next: '', rollbackId: '' },
    { type: 'calendarTimersWoken', jobs: [], next: '', rollbackId: '7/50' },
  ];
  await record(internalMountId, host.map(hostFacts.encode));
}

const registered = {
  engineClass: '',
  command: 'recorded',
  sha256: 'ab'.repeat(32),
  args: ['--quiet'],
  env: ['LEVEL=1'],
};
const plugins: readonly SystemFact[] = [
  { type: 'pluginRegistered', name: 'recorded', version: '', ...registered },
  { type: 'pluginRegistered', name: 'recorded', version: 'v1.2.3', ...registered },
  { type: 'pluginReloaded', name: 'recorded' },
  { type: 'pluginDeregistered', name: 'recorded', version: 'v1.2.3', engineClass: '' },
];

/**
 * Read requests for the backward compatibility test. After replaying an old Raft log, a node must return the recorded
 * responses.
 */
export const accessScenarioVerificationRequests: readonly RecordedRequest[] = [
  'sys/plugins/catalog/database/recorded',
  'sys/plugins/catalog/auth/corp',
  'sys/auth/corp',
  'auth/people/users/ada',
  'auth/cert/certs/web',
  'auth/cert/config',
  'auth/cert/crls/kept',
  'identity/entity/name/mia',
  'identity/group/name/web',
  'auth/token/roles/nomad',
  'sys/quotas/rate-limit/all',
  'sys/quotas/config',
  'sys/audit',
  'sys/audit-heads',
  'sys/rekey/backup',
  'sys/config/auditing/request-headers',
].map((path): RecordedRequest => ({ operation: 'read', path }));

import type { Reply } from '@lockstep/contract/engine';
import { MountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { autopilotDefaults } from '@lockstep/engine-system/cluster-state';
import { encodeFactVersionUpgrade } from '@lockstep/engine-system/fact-version';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { pkiFacts } from '@lockstep/engine-pki/facts.generated';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { encodeControlEntry } from '@lockstep/server/apply/control-entry';
import { idempotencyTtlMs } from '@lockstep/server/apply/idempotency';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { sweepExpiredRecords } from '@lockstep/server/features/api/cleanup/sweep';
import { encodeTransaction, type FactRecord, type TransactionExpectation } from '@lockstep/server/apply/transaction';
import { saveSnapshotToBuffer } from '../../../support/save-to-memory.fixture.ts';
import { ldapScenarioVerificationRequests, runLdapScenario } from './ldap-scenario.fixture.ts';
import { accessScenarioVerificationRequests, runAccessScenario } from './access-scenario.fixture.ts';
import {
  namespaceLimitsVerificationRequests,
  runNamespaceLimitsScenario,
} from './namespace-limits-scenario.fixture.ts';
import { namespaceScenarioVerificationRequests, runNamespaceScenario } from './namespace-scenario.fixture.ts';
import {
  oidcProviderScenarioFacts,
  oidcProviderScenarioRequests,
  oidcProviderVerificationRequests,
} from './oidc-provider-scenario.fixture.ts';
import { runTimerScenario } from './timer-scenario.fixture.ts';
import { runMfaScenario } from './mfa-scenario.fixture.ts';
import { secretsScenarioVerificationRequests, runSecretsEnginesScenario } from './secrets-engines-scenario.fixture.ts';
import { issuanceLimitScenarioFacts } from './backpressure-scenario.fixture.ts';
import { runRawImportScenario } from './raw-import-scenario.fixture.ts';
import { acmeScenarioFacts } from './acme-scenario.fixture.ts';
import { publicCaVerificationRequests, runPublicCaScenario } from './public-ca-scenario.fixture.ts';
import { awsScenarioVerificationRequests, runAwsScenario } from './aws-scenario.fixture.ts';
import { databaseScenarioVerificationRequests, runDatabaseScenario } from './database-scenario.fixture.ts';
import { runEngineScenarios } from './engine-scenarios.fixture.ts';
import { crlSigningScenarioFacts } from './external-ca-scenario.fixture.ts';
import { testCaCertificatePem, loginScenarioVerificationRequests, runLoginScenario } from './login-scenario.fixture.ts';
import {
  type RecordedRequest,
  scenarioStepTimeoutMs,
  type RecordReplayNode,
} from '../../../support/recorded-node.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import * as services from './service-scenario.fixture.ts';
import { usesScenarioFacts } from './uses-scenario.fixture.ts';
import { hostScenarioFacts } from './host-scenario.fixture.ts';
import { containmentScenarioFacts } from './containment-scenario.fixture.ts';
import { reservationScenario } from './reservation-scenario.fixture.ts';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { accessGrantScenarioFacts } from './access-grant-scenario.fixture.ts';

/**
 * Produces every type of fact, log entry and precondition, for backward compatibility tests. When you add a type, add
 * it here or to its engine's `recording.fixture.ts`, and run `npm run generate -- recording`. Keep earlier recordings.
 */
export class BackwardCompatibilityScenario {
  readonly #node: RecordReplayNode;
  readonly #rootToken: string;
  #savedFile: Buffer | undefined;
  #engineQueries: readonly RecordedRequest[] = [];

  constructor(node: RecordReplayNode, rootToken: string) {
    this.#node = node;
    this.#rootToken = rootToken;
  }

  async runBeforeSnapshot(): Promise<void> {
    await this.#write('sys/mounts/secret', { type: 'kv', options: { version: '2' } });
    await this.#write('sys/mounts/secret/tune', { description: 'tuned', max_lease_ttl: '24h' });
    await this.#write('sys/auth/token/tune', { listing_visibility: 'hidden', allowed_response_headers: 'Link' });
    await this.#write('sys/auth/token/tune', {
      audit_non_hmac_request_keys: 'ttl',
      audit_non_hmac_response_keys: 'path',
    });
    await this.#write('sys/mounts/old', { type: 'kv', options: { version: '2' } });
    await this.#write('old/data/a', { data: { of: 'a mount that is disabled' } });
    await this.#write('sys/mounts/pki', { type: 'pki', config: { max_lease_ttl: '87600h' } });
    await this.#recordFacts({
      facts: [
        {
          mount: rootNamespaceMounts.system,
          factVersion: newestFactVersion,
          fact: encodeFactVersionUpgrade(newestFactVersion),
        },
      ],
    });
    await this.#recordMembership();
    await this.#recordPolicies();
    await this.#recordSecrets();
    await this.#recordPkiSetup();
  }

  /** Runs the steps after the snapshot, including a restore, a key rotation and the expiry of records. */
  async runAfterSnapshot(): Promise<void> {
    await this.#restore();
    await this.#rotateKeyring();
    await this.#recordCertificates();
    await this.#recordIssuers();
    await this.#recordTokens();
    const record = (path: string, facts: readonly Uint8Array[]): Promise<void> =>
      this.#recordFacts({
        facts: facts.map((fact) => ({ mount: this.#mountId(path), factVersion: newestFactVersion, fact })),
      });
    await runLoginScenario((request) => this.#send(request), record);
    // The restore has paused revocations, which an engine's scenario may need.
    await this.#write('sys/leases/resume', {});
    this.#engineQueries = await runEngineScenarios((request) => this.#send(request));
    await runNamespaceLimitsScenario((request) => this.#send(request));
    await runLdapScenario((request) => this.#send(request), record);
    await runDatabaseScenario((request) => this.#send(request), record);
    await runAwsScenario((request) => this.#send(request), record);
    await runPublicCaScenario((request) => this.#send(request), record);
    await runSecretsEnginesScenario((request) => this.#send(request));
    for (const [path, fact] of Object.entries(services.fieldLossFacts)) await record(path, [fact]);
    await runRawImportScenario((request) => this.#send(request));
    await runAccessScenario({
      send: (request) => this.#send(request),
      record: (mount, facts) =>
        this.#recordFacts({ facts: facts.map((fact) => ({ mount, factVersion: newestFactVersion, fact })) }),
      mountId: (path) => this.#mountId(path),
      certificate: testCaCertificatePem,
    });
    await runTimerScenario(record);
    for (const request of oidcProviderScenarioRequests) await this.#send(request);
    await this.#recordFacts({ facts: oidcProviderScenarioFacts });
    await record(
      'pki/issue',
      [...crlSigningScenarioFacts, ...services.serviceCertificateFacts].map((fact) => pkiFacts.encode(fact)),
    );
    for (const facts of [issuanceLimitScenarioFacts, usesScenarioFacts]) await this.#recordFacts({ facts });
    await this.#recordFacts({
      facts: [...containmentScenarioFacts, ...hostScenarioFacts, ...accessGrantScenarioFacts],
    });
    await this.#recordFacts({ facts: services.serviceScenarioFacts });
    await this.#recordFacts({ facts: [services.historyScenarioFact] });
    await runMfaScenario({
      send: (request) => this.#send(request),
      record: (mount, facts) =>
        this.#recordFacts({ facts: facts.map((fact) => ({ mount, factVersion: newestFactVersion, fact })) }),
    });
    await this.#recordIdempotentWrites();
    await this.#recordConflicts();
    for (const changes of reservationScenario) await this.#recordFacts(changes);
    await this.#send({ operation: 'delete', path: 'sys/mounts/old' });
    await this.#write('auth/token/create', { ttl: '5m', policies: ['reader'], display_name: 'over' });
    this.#node.clock.advance(idempotencyTtlMs + 60_000);
    await sweepExpiredRecords(this.#node.runtime, performance.now() + scenarioStepTimeoutMs);
    await sweepExpiredRecords(this.#node.runtime, performance.now() + scenarioStepTimeoutMs);
    await runNamespaceScenario(this.#node, this.#rootToken);
  }

  /** Returns the requests whose responses later versions must reproduce. */
  async listQueries(): Promise<readonly RecordedRequest[]> {
    const { data: certificates } = await this.#send({ operation: 'list', path: 'pki/certs' });
    const { data: accessors } = await this.#send({ operation: 'list', path: 'auth/token/accessors' });
    const read = (path: string): RecordedRequest => ({ operation: 'read', path });
    return [
      read('secret/data/app/db'),
      { operation: 'read', path: 'secret/data/app/db', data: { version: 1 } },
      read('secret/metadata/app/db'),
      { operation: 'list', path: 'secret/metadata/app' },
      read('secret/data/moved'),
      read('secret/metadata/moved'),
      { operation: 'read', path: 'secret/data/copies/linked', data: { references: true } },
      read('secret/config'),
      read('pki/roles/web'),
      { operation: 'list', path: 'pki/roles' },
      read('pki/cel/roles/program'),
      { operation: 'list', path: 'pki/issuers' },
      read('pki/issuer/default'),
      read('pki/config/urls'),
      read('pki/config/crl'),
      { operation: 'list', path: 'pki/certs/revoked' },
      { operation: 'list', path: 'pki/certs/detailed', data: { name: '.example.com' } },
      { operation: 'list', path: 'pki/keys' },
      read('pki/config/cluster'),
      read('pki/config/auto-tidy'),
      read('pki/tidy-status'),
      read('pki/config/acme'),
      ...getListedKeys(certificates).map((serial) => read(`pki/cert/${serial}`)),
      ...getListedKeys(accessors).map((accessor): RecordedRequest => {
        return { operation: 'write', path: 'auth/token/lookup-accessor', data: { accessor } };
      }),
      ...loginScenarioVerificationRequests,
      ...this.#engineQueries,
      ...namespaceLimitsVerificationRequests,
      ...secretsScenarioVerificationRequests,
      ...databaseScenarioVerificationRequests,
      ...awsScenarioVerificationRequests,
      ...publicCaVerificationRequests,
      ...accessScenarioVerificationRequests,
      ...ldapScenarioVerificationRequests,
      ...oidcProviderVerificationRequests,
      ...namespaceScenarioVerificationRequests,
      read('sys/policies/acl/reader'),
      read('sys/mounts/secret/tune'),
      read('sys/mounts/pki'),
      { operation: 'list', path: 'sys/cluster/invites' },
      { operation: 'list', path: 'sys/version-history' },
    ];
  }

  /** Records invitation and membership facts directly, because the recording node has no listener for joining nodes. */
  async #recordMembership(): Promise<void> {
    const id = '00'.repeat(8);
    const invite = { key: Buffer.alloc(32), note: 'for b', isVoter: true, createdMs: 0, expiresMs: 86_400_000 };
    const facts: readonly SystemFact[] = [
      { type: 'clusterCaCreated', certificate: Buffer.from('certificate'), pkcs8: Buffer.from('key') },
      { type: 'clusterCasRetained', cas: [{ certificate: Buffer.from('earlier'), pkcs8: Buffer.from('key') }] },
      { type: 'inviteCreated', id, ...invite },
      { type: 'inviteCreated', id: '01'.repeat(8), ...invite },
      { type: 'inviteUsed', id, node: 2, pin: 'ab'.repeat(32) },
      { type: 'invitesDeleted', ids: ['01'.repeat(8)] },
      { type: 'memberIntentSet', node: 3, isVoter: false, isRemoved: false },
      { type: 'memberIntentSet', node: 4, isVoter: true, isRemoved: false },
      { type: 'memberIntentSet', node: 4, isVoter: false, isRemoved: true },
      { type: 'autopilotConfigured', ...autopilotDefaults, cleansUpDeadServers: true, minQuorum: 3 },
      { type: 'leaderVersionRecorded', version: '0.2.0' },
    ];
    await this.#recordFacts({
      facts: facts.map((fact) => ({
        mount: rootNamespaceMounts.system,
        factVersion: newestFactVersion,
        fact: systemFacts.encode(fact),
      })),
    });
  }

  async #recordPolicies(): Promise<void> {
    const policy = 'path "secret/data/*" { capabilities = ["create", "update", "read"] }';
    await this.#write('sys/policies/acl/reader', { policy });
    await this.#write('sys/policies/acl/gone', { policy });
    await this.#write('sys/policies/acl/slashes', { policy, allow_slashes_in_identity_templates: true });
    await this.#send({ operation: 'delete', path: 'sys/policies/acl/gone' });
  }

  async #recordSecrets(): Promise<void> {
    await this.#write('secret/config', { max_versions: 5, delete_version_after: '720h' });
    for (const password of ['first', 'second', 'third'])
      await this.#write('secret/data/app/db', { data: { password, ключ: '☃' } });
    await this.#write('secret/metadata/app/db', { max_versions: 4, custom_metadata: { owner: 'team' } });
    await this.#write('secret/delete/app/db', { versions: [1, 2] });
    await this.#write('secret/undelete/app/db', { versions: [1] });
    await this.#write('secret/destroy/app/db', { versions: [2] });
    await this.#write('secret/copy/app/db', { to: 'copies/first' });
    await this.#write('secret/move/copies/first', { to: 'copies/second' });
    await this.#write('secret/import/moved', {
      created_time: '2020-01-01T00:00:00Z',
      updated_time: '2021-01-01T00:00:00Z',
      oldest_version: 3,
      versions: {
        3: {
          created_time: '2020-06-01T00:00:00Z',
          deletion_time: '2020-07-01T00:00:00Z',
          destroyed: true,
          created_by: { actor: 'ldap-kim', operation: 'update', entity_id: 'e1' },
        },
        4: { created_time: '2021-01-01T00:00:00Z', deletion_time: '', destroyed: false, data: { from: 'elsewhere' } },
      },
    });
    await this.#write('secret/metadata/moved', { rotation_period: '90d', rotate_by: '2030-01-01' });
    await this.#write('secret/data/moved', { data: { from: 'elsewhere' } });
    await this.#write('secret/data/linked', { data: { KEY: 'a' }, references: { URL: 'db://app:${KEY}@db' } });
    await this.#send({ operation: 'patch', path: 'secret/data/linked', data: { data: { KEY: 'p@ss' } } });
    await this.#write('secret/destroy/linked', { versions: [1] });
    await this.#write('secret/copy/linked', { to: 'copies/linked' });
    await this.#write('secret/data/app/gone', { data: { a: 1 } });
    await this.#send({ operation: 'delete', path: 'secret/metadata/app/gone' });
  }

  async #recordPkiSetup(): Promise<void> {
    await this.#write('pki/root/generate/internal', {
      common_name: 'Recorded Root',
      key_type: 'ed25519',
      ttl: '87600h',
      issuer_name: 'first',
    });
    await this.#write('pki/root/generate/internal', {
      common_name: 'Second Root',
      key_type: 'ec',
      key_bits: 256,
      ttl: '87600h',
      issuer_name: 'second',
    });
    await this.#write('pki/config/issuers', { default: 'second' });
    await this.#send({ operation: 'patch', path: 'pki/issuer/first', data: { issuer_name: 'renamed' } });
    await this.#write('pki/config/urls', { issuing_certificates: ['http://pki.example.com/ca'] });
    await this.#write('pki/config/crl', { expiry: '48h', max_crl_entries: 1000 });
    await this.#write('pki/roles/web', { allowed_domains: ['example.com'], allow_subdomains: true, max_ttl: '720h' });
    await this.#write('pki/roles/gone', { allow_any_name: true, allow_ip_sans: true, serial_number_source: 'json' });
    await this.#send({ operation: 'delete', path: 'pki/roles/gone' });
    const program = { variables: [{ name: 'no', expression: "'not here'" }], expression: 'no' };
    await this.#write('pki/cel/roles/program', { cel_program: program });
    await this.#write('pki/cel/roles/gone', { cel_program: program });
    await this.#send({ operation: 'delete', path: 'pki/cel/roles/gone' });
    await this.#write('pki/issue/web', { common_name: 'a.example.com', ttl: '24h' });
  }

  async #recordCertificates(): Promise<void> {
    const issued = await this.#write('pki/issue/web', { common_name: 'b.example.com', ttl: '24h' });
    await this.#write('pki/revoke', { serial_number: issued.data?.['serial_number'] });
    await this.#send({ operation: 'read', path: 'pki/crl/rotate' });
  }

  async #recordIssuers(): Promise<void> {
    await this.#write('pki/keys/generate/internal', { key_type: 'ec', key_name: 'spare' });
    await this.#write('pki/key/spare', { key_name: 'kept' });
    await this.#write('pki/keys/generate/internal', { key_type: 'ec', key_name: 'gone' });
    await this.#send({ operation: 'delete', path: 'pki/key/gone' });
    await this.#write('pki/root/generate/existing', { common_name: 'Third', key_ref: 'kept', issuer_name: 'third' });
    await this.#write('pki/root/generate/internal', { common_name: 'Gone', key_type: 'ec', issuer_name: 'gone' });
    await this.#send({ operation: 'delete', path: 'pki/issuer/gone' });
    await this.#write('pki/config/issuers', { default: 'second', default_follows_latest_issuer: false });
    await this.#write('pki/config/keys', { default: 'kept' });
    await this.#write('pki/config/cluster', { path: 'https://pki.example.com/v1/pki' });
    await this.#write('pki/config/crl', { auto_rebuild: true, enable_delta: true });
    await this.#write('pki/config/expiry-events', { certificate_notice: '1h', issuer_notice: '2h', roles: ['web'] });
    await this.#write('pki/config/auto-tidy', { enabled: true, tidy_cert_store: true });
    await this.#write('pki/tidy', { tidy_cert_store: true });
    const mount = this.#mountId('pki/issue');
    await this.#recordFacts({
      facts: acmeScenarioFacts.map((fact) => ({ mount, factVersion: newestFactVersion, fact: pkiFacts.encode(fact) })),
    });
  }

  async #recordTokens(): Promise<void> {
    const parent = await this.#createToken({ policies: ['reader'], ttl: '2h', meta: { app: 'parent' } });
    await this.#write('auth/token/renew', { token: parent, increment: '3h' });
    await this.#write('auth/token/create', { policies: ['default'], no_parent: true, ttl: '3h', period: '3h' });
    const released = await this.#createToken({ policies: ['reader'], ttl: '2h' });
    await this.#write('auth/token/revoke-orphan', { token: released });
    await this.#write('auth/token/revoke', { token: await this.#createToken({ ttl: '1h' }) });
    const counted = await this.#createToken({ policies: ['reader'], num_uses: 5, ttl: '2h' });
    await this.#send({ operation: 'write', path: 'secret/data/used', data: { data: { by: 'token' } }, token: counted });
  }

  async #recordIdempotentWrites(): Promise<void> {
    const once = { operation: 'write', path: 'secret/data/once', data: { data: { n: 1 } } } as const;
    await this.#send({ ...once, idempotencyKey: 'recorded-1' });
    await this.#send({ ...once, idempotencyKey: 'recorded-1' });
    await this.#send({
      operation: 'write',
      path: 'pki/issue/web',
      data: { common_name: 'c.example.com', ttl: '24h' },
      idempotencyKey: 'recorded-2',
    });
  }

  /** Appends transactions whose preconditions fail, so that the log contains entries with no effect. */
  async #recordConflicts(): Promise<void> {
    const mount = this.#mountId('secret/data');
    const fact: FactRecord = {
      mount: rootNamespaceMounts.system,
      factVersion: newestFactVersion,
      fact: encodeFactVersionUpgrade(newestFactVersion),
    };
    await this.#recordFacts({ facts: [fact], expects: [{ kind: 'absent', mount, key: 'config' }] });
    await this.#recordFacts({ facts: [fact], expects: [{ kind: 'unchanged', mount, key: 'config', version: 1 }] });
  }

  /** The saved snapshot that the scenario restored. A replay needs this file. */
  get savedFile(): Buffer | undefined {
    return this.#savedFile;
  }

  async #restore(): Promise<void> {
    const { consensus, folder, machine, restores, state } = this.#node;
    this.#savedFile = await saveSnapshotToBuffer(this.#node);
    const { id: savedId } = await folder.write(once(this.#savedFile));
    await this.#write('secret/data/undone', { data: { by: 'the restore' } });
    const restore = {
      savedId,
      timeMs: machine.lastTimeMs(),
      timeOffsetMs: 0,
      versionOffset: 0,
      containments: undefined,
      recoveries: undefined,
    };
    const data = encodeControlEntry({ seal: undefined, bootstrap: new Uint8Array(0), restore });
    consensus.proposeControl(data, () => undefined);
    await waitUntil(() => state.restored !== undefined && restores.pending === undefined, 'the state is restored');
  }

  async #rotateKeyring(): Promise<void> {
    const { consensus, sealController, clock } = this.#node;
    const seal = sealController.barrier.prepareRotation({ nowMs: clock.wallMs(), lastIndex: 0 });
    consensus.proposeControl(
      encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore: undefined }),
      () => undefined,
    );
    const keyVersion = (): number => {
      const { state } = sealController.barrier;
      return state.state === 'unsealed' ? state.keyring.activeVersion : 0;
    };
    await waitUntil(() => keyVersion() === 2, 'the keyring is rotated');
  }

  async #recordFacts(options: {
    readonly facts: readonly FactRecord[];
    readonly expects?: readonly TransactionExpectation[];
  }): Promise<void> {
    const transaction = encodeTransaction({
      facts: options.facts,
      expects: options.expects ?? [],
      idempotency: undefined,
      restoredIndex: this.#node.runtime.restoredIndex,
    });
    await this.#node.runtime.record(transaction, performance.now() + scenarioStepTimeoutMs, {
      allowedWhenDiskFull: false,
    });
  }

  #mountId(path: string): MountId {
    const found = findMountByPath(this.#node.runtime.state(rootNamespaceMounts.system), path);
    if (found === undefined) throw new Error(`nothing is mounted at ${path}`);
    return found.view.id;
  }

  async #createToken(data: { readonly [name: string]: unknown }): Promise<string> {
    const { auth } = await this.#write('auth/token/create', data);
    if (auth === undefined) throw new Error('no token was issued');
    return auth.clientToken;
  }

  #write(path: string, data: { readonly [name: string]: unknown }): Promise<Reply> {
    return this.#send({ operation: 'write', path, data });
  }

  #send(request: RecordedRequest): Promise<Reply> {
    return this.#node.send({ token: this.#rootToken, ...request });
  }
}

async function* once(file: Uint8Array): AsyncGenerator<Uint8Array> {
  yield file;
}

function getListedKeys(data: JsonObject | undefined): readonly string[] {
  const keys = data?.['keys'];
  return Array.isArray(keys) ? keys.map(String) : [];
}

// The AWS secrets engine on a node, against moto.
import { rootCertificates } from 'node:tls';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import {
  accountArn,
  type AwsProxy,
  buildAwsError,
  formatPolicy,
  startAwsProxy,
} from '../../../support/aws-proxy.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { containPrincipal, rotateAccounts, waitForScan } from '../../access/containment/containment.fixture.ts';
import { createToken } from '../plugins/scripted-mounts.fixture.ts';

const motoCommand = findMotoServerCommand();
const minuteMs = 60_000;
const webArn = `${accountArn}:role/web`;
let aws: AwsProxy;
let node: TestNode;
let rootConfig: JsonFields;

const write = (path: string, body: JsonFields = {}) => node.data('POST', path, body);
const listActions = (): readonly unknown[] => aws.calls.map((call) => call['Action']);
/** Omits other calls, because the scheduler may still repeat a revocation of an earlier test. */
const listSessionCalls = () => aws.calls.filter((call) => call['Action'] === 'AssumeRole');
const listLeases = async (path: string): Promise<readonly string[]> =>
  Object((await node.call('LIST', `sys/leases/lookup/${path}`)).body['data']).keys ?? [];
const revoke = (lease_id: unknown) => node.call('POST', 'sys/leases/revoke', { body: { lease_id, sync: true } });

async function issue(path: string, token?: string) {
  const response = await node.call('GET', path, { token });
  expect(response.text).toContain('secret_key');
  const data: JsonFields = Object(response.body['data']);
  return { data, leaseId: response.body['lease_id'], name: (await aws.identify(data))?.split('/').at(-1) ?? '' };
}

async function logIn(name: string): Promise<string> {
  await write(`auth/userpass/users/${name}`, { password: 'made-up', token_policies: 'aws' });
  const { body } = await node.call('POST', `auth/userpass/login/${name}`, { body: { password: 'made-up' } });
  const { client_token: token, entity_id: id } = Object(body['auth']);
  await write(`identity/entity/id/${id}`, { name });
  return token;
}

beforeEach((context) => {
  context.skip(motoCommand === undefined, 'moto is not installed');
  aws.intercept = undefined;
  aws.calls.length = 0;
});
beforeAll(async () => {
  if (motoCommand === undefined) return;
  node = await startTestNode();
  aws = await startAwsProxy(motoCommand);
  rootConfig = await aws.createRootConfig('lockstep');
  await write('sys/mounts/aws', { type: 'aws' });
  await write('aws/config/root', rootConfig);
  await write('aws/roles/user', { credential_type: 'iam_user', policy_arns: `${accountArn}:policy/read` });
  await write('aws/roles/web', { credential_type: 'assumed_role', role_arns: webArn, max_sts_ttl: '2h' });
  await write('sys/auth/userpass', { type: 'userpass' });
  await write('sys/policies/acl/aws', { policy: 'path "aws/*" { capabilities = ["read"] }' });
});
afterAll(() => Promise.all(motoCommand === undefined ? [] : [aws.close(), node.close()]));

describe('IAM users', () => {
  test('a user who gained a login profile, a key, a group and a policy is deleted', async () => {
    const { data, leaseId, name: UserName } = await issue('aws/creds/user');
    await aws.iam.createLoginProfile({ UserName, Password: 'made-up-1A!' });
    await aws.iam.createAccessKey({ UserName });
    await aws.iam.addUserToGroup({ UserName, GroupName: 'team' });
    await aws.iam.putUserPolicy({ UserName, PolicyName: 'more', PolicyDocument: formatPolicy() });
    // Unlike IAM, moto deletes a user who has a login profile.
    aws.intercept = async ({ Action }, forward) =>
      Action === 'DeleteUser' && (await aws.iam.getLoginProfile({ UserName }).catch(() => undefined))
        ? buildAwsError(409, 'DeleteConflict')
        : await forward();
    expect((await revoke(leaseId)).text).toBe('');
    expect([await aws.identify(data), await aws.listGeneratedUsers()]).toEqual([undefined, []]);
  });

  test('a user who gained an MFA device, a signing certificate and an SSH key is deleted', async () => {
    const { leaseId, name: UserName } = await issue('aws/creds/user');
    const codes = { AuthenticationCode1: '123456', AuthenticationCode2: '654321' };
    await aws.iam.enableMFADevice({ UserName, SerialNumber: 'made-up-device', ...codes });
    await aws.iam.uploadSigningCertificate({ UserName, CertificateBody: rootCertificates[0] });
    await aws.iam.uploadSSHPublicKey({ UserName, SSHPublicKeyBody: 'ssh-rsa made-up' });
    const listOthers = async (): Promise<readonly unknown[]> => [
      ...((await aws.iam.listMFADevices({ UserName })).MFADevices ?? []),
      ...((await aws.iam.listSigningCertificates({ UserName })).Certificates ?? []),
      ...((await aws.iam.listSSHPublicKeys({ UserName })).SSHPublicKeys ?? []),
    ];
    expect(await listOthers()).toHaveLength(3);
    // Unlike IAM, moto deletes a user who has these.
    aws.intercept = async ({ Action }, forward) =>
      Action === 'DeleteUser' && (await listOthers().catch(() => [])).length > 0
        ? buildAwsError(409, 'DeleteConflict')
        : await forward();
    expect([(await revoke(leaseId)).text, await aws.listGeneratedUsers()]).toEqual(['', []]);
    expect(listActions()).toEqual(
      expect.arrayContaining(['DeactivateMFADevice', 'DeleteSigningCertificate', 'DeleteSSHPublicKey']),
    );
  });

  test("issues and revokes with only the permissions of Vault's documentation", async () => {
    const actions = `AttachUserPolicy CreateAccessKey CreateUser DeleteAccessKey DeleteUser DeleteUserPolicy DetachUserPolicy GetUser
      ListAccessKeys ListAttachedUserPolicies ListGroupsForUser ListUserPolicies PutUserPolicy AddUserToGroup RemoveUserFromGroup TagUser`;
    await write('sys/mounts/narrow', { type: 'aws' });
    await write(
      'narrow/config/root',
      await aws.createRootConfig(
        'narrow',
        actions.split(/\s+/).map((name) => `iam:${name}`),
      ),
    );
    await write('narrow/roles/a', { credential_type: 'iam_user', iam_groups: 'team', policy_document: formatPolicy() });
    expect((await revoke((await issue('narrow/creds/a')).leaseId)).text).toBe('');
    expect((await node.call('POST', 'narrow/config/rotate-root')).status).toBe(200);
    expect(await aws.listGeneratedUsers()).toEqual([]);
  });

  test('a user is deleted if its policy cannot be attached', async () => {
    await write('aws/roles/broken', { credential_type: 'iam_user', policy_arns: `${accountArn}:policy/absent` });
    expect(await node.call('GET', 'aws/creds/broken')).toMatchObject({
      status: 400,
      text: expect.stringContaining('NoSuchEntity'),
    });
    await expect.poll(() => listLeases('aws/creds/broken')).toEqual([]);
    expect(await aws.listGeneratedUsers()).toEqual([]);
  });

  test.each([
    ['Throttling', 400, 429],
    ['EntityAlreadyExists', 409, 400],
  ])('%s leaves no lease, and deletes nothing', async (code, status, expected) => {
    aws.intercept = () => Promise.resolve(buildAwsError(status, code));
    expect((await node.call('GET', 'aws/creds/user')).status).toBe(expected);
    expect((await node.call('GET', 'aws/sts/web')).status).toBe(expected);
    expect([await listLeases('aws/creds/user'), await listLeases('aws/sts/web')]).toEqual([[], []]);
    expect(new Set(listActions())).toEqual(new Set(['CreateUser', 'AssumeRole']));
  });

  test('a request that reaches IAM after its lease is revoked leaves no user', async () => {
    const delayed = Promise.withResolvers<() => Promise<unknown>>();
    aws.intercept = async ({ Action }, forward) => {
      if (Action !== 'CreateUser') return await forward();
      delayed.resolve(forward);
      return undefined;
    };
    expect((await node.call('GET', 'aws/creds/user')).status).toBe(503);
    await expect.poll(() => listLeases('aws/creds/user')).toEqual([]);
    await (await delayed.promise)();
    expect(await aws.listGeneratedUsers()).toHaveLength(1);
    node.advance(16 * minuteMs);
    await expect.poll(aws.listGeneratedUsers).toEqual([]);
    expect(listActions()).not.toContain('ListUsers');
  });

  test('a revocation during the creation withholds the key', async () => {
    aws.intercept = async ({ Action }, forward) => {
      if (Action === 'CreateUser') await write('sys/leases/revoke-prefix/aws/creds/user', { sync: true });
      return await forward();
    };
    expect((await node.call('GET', 'aws/creds/user')).text).not.toContain('secret_key');
    node.advance(16 * minuteMs);
    await expect.poll(aws.listGeneratedUsers).toEqual([]);
  });

  test('a user expires with its lease, and with its mount', async () => {
    await write('narrow/config/lease', { lease: '1h', lease_max: '90m' });
    const { data, leaseId: lease_id } = await issue('narrow/creds/a');
    node.advance(50 * minuteMs);
    const renewed = await node.call('POST', 'sys/leases/renew', { body: { lease_id } });
    expect(renewed.body['lease_duration']).toBeLessThanOrEqual(40 * 60);
    expect(await aws.identify(data)).toBeDefined();
    node.advance(41 * minuteMs);
    await expect.poll(aws.listGeneratedUsers).toEqual([]);
    await issue('narrow/creds/a');
    await node.call('DELETE', 'sys/mounts/narrow');
    await expect.poll(aws.listGeneratedUsers).toEqual([]);
  });
});

describe('sessions', () => {
  test("a caller cannot exceed the role's ARNs or lifetime", async () => {
    const other = await node.call('POST', 'aws/sts/web', { body: { role_arn: `${accountArn}:role/admin` } });
    expect([other.status, listSessionCalls()]).toEqual([400, []]);
    const long = await node.call('POST', 'aws/sts/web', { body: { ttl: '12h' } });
    expect(long.body).toMatchObject({ lease_duration: 7_200, renewable: false });
    expect(listSessionCalls()).toMatchObject([{ DurationSeconds: '7200', RoleArn: webArn }]);
  });

  test('a revocation says that the session stays valid', async () => {
    const { data, leaseId, name } = await issue('aws/creds/web');
    expect((await revoke(leaseId)).body['warnings']).toEqual([expect.stringContaining(`"${name}" stays valid until`)]);
    expect(await aws.identify(data)).toBeDefined();
    await issue('aws/creds/web');
    const all = await node.call('POST', 'sys/leases/revoke-prefix/aws/creds/web', { body: { sync: true } });
    expect(all.text).toContain('STS cannot revoke');
  });

  test("only a role that asks for it sends the caller's entity as the source identity", async () => {
    const token = await logIn('ann');
    await write('aws/roles/named', { credential_type: 'assumed_role', role_arns: webArn, set_source_identity: true });
    expect((await issue('aws/sts/web', token)).name).toMatch(/^vault-userpass-ann-web-/);
    expect((await issue('aws/sts/named', token)).name).toBe('ann');
    expect(listSessionCalls().map((call) => call['SourceIdentity'])).toEqual([undefined, 'ann']);
    expect((await node.call('GET', 'aws/sts/named?role_session_name=bob', { token })).status).toBe(400);
    expect((await node.call('GET', 'aws/sts/named')).text).toContain('has an entity');
  });

  test('groups without policies do not give an unlimited session', async () => {
    await aws.iam.createGroup({ GroupName: 'empty' });
    await write('aws/roles/empty', { credential_type: 'assumed_role', role_arns: webArn, iam_groups: 'empty' });
    expect((await node.call('GET', 'aws/sts/empty')).text).toContain('have no policies');
  });
});

test.each([
  ['federated', { credential_type: 'federation_token', policy_document: formatPolicy() }],
  ['legacy', { policy: formatPolicy() }],
])('a containment lists the federation token of a %s role for 36 hours', async (name, role) => {
  const root = node.client;
  await write(`aws/roles/${name}`, role);
  expect((await node.call('GET', `aws/sts/${name}?ttl=36h`, { token: await logIn(name) })).status).toBe(200);
  await containPrincipal(root, name, { reason: 'stolen' });
  const valid_until = expect.toSatisfy((time: string) => Date.parse(time) > Date.now() + 35 * 60 * minuteMs);
  expect(await waitForScan(root, name)).toMatchObject({
    valid_elsewhere: { items: [{ kind: 'aws-session', path: `aws/sts/${name}`, valid_until }] },
  });
});

test('a token with only the default policy renews a lease at sys/renew', async () => {
  const { lease_id } = (await node.call('GET', 'aws/creds/user')).body;
  const { auth } = (await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } })).body;
  const renewal = await node.call('PUT', 'sys/renew', {
    token: Object(auth).client_token,
    body: { lease_id, increment: 600 },
  });
  expect(renewal.body).toMatchObject({ lease_id, lease_duration: 600 });
  await write('sys/leases/revoke', { lease_id, sync: true });
});

test.each(['denied_parameters', 'allowed_parameters'])(
  '%s with policy_document refuses the legacy field',
  async (rule) => {
    const token = await createToken(
      node,
      `path "aws/roles/*" {\ncapabilities = ["update"]\n${rule} = { policy_document = [] }\n}`,
    );
    expect((await node.call('PUT', 'aws/roles/bypass', { token, body: { policy: '{}' } })).status).toBe(403);
  },
);

test('a containment deletes IAM users, lists sessions, and rotates static keys', async () => {
  const root = node.client;
  await aws.iam.createUser({ UserName: 'backup' });
  await write('aws/static-roles/backup', { username: 'backup', rotation_period: '24h' });
  const token = await logIn('thief');
  const user = await issue('aws/creds/user', token);
  await issue('aws/sts/web', token);
  const stolen = await issue('aws/static-creds/backup', token);
  await containPrincipal(root, 'thief', { reason: 'stolen' });
  expect(await waitForScan(root, 'thief')).toMatchObject({
    valid_elsewhere: { items: [{ kind: 'aws-session', path: 'aws/sts/web' }] },
    replace: { items: expect.arrayContaining([expect.objectContaining({ kind: 'static-account' })]) },
  });
  await expect.poll(() => aws.identify(user.data)).toBeUndefined();
  // A scheduled rotation keeps the stolen key.
  node.advance(24 * 60 * minuteMs);
  await expect
    .poll(async () => (await issue('aws/static-creds/backup')).data['access_key'])
    .not.toBe(stolen.data['access_key']);
  expect(await aws.identify(stolen.data)).toBeDefined();
  await rotateAccounts(root, 'thief');
  expect([await aws.identify(stolen.data), await aws.listKeyIds('backup')]).toEqual([undefined, [expect.any(String)]]);
});

test("a tenant can use neither the node's credentials nor its addresses", async () => {
  await write('sys/namespaces/tenant');
  await write('tenant/sys/mounts/aws', { type: 'aws' });
  await write('tenant/aws/roles/user', { credential_type: 'iam_user' });
  expect((await node.call('GET', 'tenant/aws/creds/user')).text).toContain('only the root namespace');
  await write('tenant/aws/config/root', rootConfig);
  expect((await node.call('GET', 'tenant/aws/creds/user')).text).toMatch(/127\.0\.0\.1.*allow/);
  expect(aws.calls).toEqual([]);
  expect((await node.call('LIST', 'tenant/sys/leases/lookup/aws/creds/user')).status).toBe(404);
});

test('after a restore, users whose leases were lost are deleted, and no others', async () => {
  const root = node.client;
  await write('sys/mounts/other', { type: 'aws' });
  await write('other/config/root', rootConfig);
  const longName = 'a-role-with-a-name-that-fills-the-whole-template';
  for (const mount of ['aws', 'other']) await write(`${mount}/roles/${longName}`, { credential_type: 'iam_user' });
  const kept = [await issue('aws/creds/user'), await issue(`other/creds/${longName}`)].map(({ name }) => name);
  const UserName = 'vault-token-user-1798551290-NKqxzdNlDXFCeAVjR3W6';
  await aws.iam.createUser({ UserName });
  onTestFinished(async () => {
    await aws.iam.deleteUser({ UserName });
  });
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  const lost = await issue(`aws/creds/${longName}`);
  expect(await aws.identify(lost.data)).toBeDefined();
  await root.write('sys/storage/raft/snapshot', bytes);
  await expect.poll(async () => (await aws.listGeneratedUsers()).toSorted()).toEqual([...kept, UserName].toSorted());
});

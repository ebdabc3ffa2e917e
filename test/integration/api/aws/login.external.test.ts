import { STSClient } from '@aws-sdk/client-sts';
import { openSession } from '@lockstep/agent/login/session';
import { openClient, openHttpClient, requireApplied, signAwsLogin } from '@lockstep/client';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { readFileSync } from 'node:fs';
import {
  type AwsAccounts,
  type AwsCredentials,
  homeAccount,
  otherAccount,
  otherAccountId,
  startAwsAccounts,
} from '../../../support/aws-accounts.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

// Logs in to a node with requests that the AWS SDK signs and moto verifies.
const motoCommand = findMotoServerCommand();
const serverId = 'lockstep.example.com';
let aws: AwsAccounts;
let node: TestNode;

const sign = (credentials: AwsCredentials, role: string) =>
  signAwsLogin(new STSClient({ region: 'eu-central-1', credentials }), { role, serverId });
const write = (path: string, body: { readonly [name: string]: unknown }) =>
  node.call('POST', `auth/aws/${path}`, { body });
const logIn = async (credentials: AwsCredentials, role: string) =>
  await node.call('POST', 'auth/aws/login', { token: '', body: await sign(credentials, role) });

describe('AWS login', () => {
  beforeEach((context) => context.skip(motoCommand === undefined, 'moto is not installed'));
  beforeAll(async () => {
    if (motoCommand === undefined) return;
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    [aws, node] = await Promise.all([startAwsAccounts(motoCommand), startTestNode({ hasTls: true })]);
    await node.call('POST', 'sys/auth/aws', { body: { type: 'aws' } });
    expect((await write('config/client', { ...aws.clientConfig, iam_server_id_header_value: serverId })).status).toBe(
      204,
    );
    const role = { bound_iam_principal_arn: `${homeAccount}:role/shop/web`, token_policies: 'web' };
    expect((await write('role/web', role)).text).toBe('');
  });
  afterAll(() => void vi.unstubAllEnvs());
  afterAll(() => Promise.all(motoCommand === undefined ? [] : [aws.close(), node.close()]));

  test('admits the bound role by its own name, and renews the token', async () => {
    const { auth } = (await logIn(aws.homeWeb, '')).body;
    expect(auth).toMatchObject({
      policies: ['default', 'web'],
      metadata: { account_id: '123456789012', auth_type: 'iam' },
    });
    const renewed = await node.call('POST', 'auth/token/renew-self', { token: Object(auth).client_token, body: {} });
    expect(renewed.status).toBe(200);
  });

  test("logs the agent in with the environment's credentials", async () => {
    vi.stubEnv('AWS_ACCESS_KEY_ID', aws.homeWeb.accessKeyId);
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', aws.homeWeb.secretAccessKey);
    vi.stubEnv('AWS_SESSION_TOKEN', aws.homeWeb.sessionToken);
    const connection = { addresses: [node.http], caFile: node.caFile };
    const client = openHttpClient(connection);
    const session = openSession(client, { connection, login: { method: 'aws', role: 'web', serverId } });
    onTestFinished(() => {
      for (const name of ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY', 'SESSION_TOKEN']) vi.stubEnv(`AWS_${name}`, undefined);
      session.close();
      client.close();
    });
    expect(requireApplied(await session.request('read', 'auth/token/lookup-self'))['policies']).toContain('web');
  });

  test('rejects a wrong signature, and another principal', async () => {
    expect((await logIn({ ...aws.homeWeb, secretAccessKey: 'wrong' }, 'web')).text).toContain(
      'error code 403 from STS',
    );
    for (const other of [aws.ann, aws.otherWeb]) expect((await logIn(other, 'web')).text).toContain('does not belong');
  });

  test('rejects a request for another server whose ID was replaced', async () => {
    const fields = await signAwsLogin(new STSClient({ region: 'us-east-1', credentials: aws.homeWeb }), {
      serverId: 'other',
    });
    const headers = atob(fields.iam_request_headers).replace('"other"', `"${serverId}"`);
    expect((await write('login', { ...fields, iam_request_headers: headers })).text).toContain(
      'error code 403 from STS',
    );
  });

  test('matches a wildcard in another account only while the account has a role (CVE-2025-11621)', async () => {
    await write('role/any', { bound_iam_principal_arn: 'arn:aws:iam::*' });
    expect((await logIn(aws.ann, 'any')).status).toBe(200);
    expect((await logIn(aws.homeWeb, 'any')).status).toBe(200);
    expect((await logIn(aws.otherWeb, 'any')).text).toContain(`config/sts/${otherAccountId}`);
    await write(`config/sts/${otherAccountId}`, { sts_role: `${otherAccount}:role/lockstep` });
    expect((await logIn(aws.otherWeb, 'any')).body['auth']).toMatchObject({ metadata: { account_id: otherAccountId } });
    await node.call('DELETE', `auth/aws/config/sts/${otherAccountId}`);
    expect((await logIn(aws.otherWeb, 'any')).status).toBe(400);
  });

  test("gives the node's credentials and loopback addresses only to the root namespace", async () => {
    vi.stubEnv('AWS_ACCESS_KEY_ID', aws.clientConfig['access_key']);
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', aws.clientConfig['secret_key']);
    const writeAsTenant = (path: string, body: { readonly [name: string]: unknown }) =>
      node.call('POST', `tenant/${path}`, { body });
    await node.call('POST', 'sys/namespaces/tenant', { body: {} });
    await writeAsTenant('sys/auth/aws', { type: 'aws' });
    const role = { bound_iam_principal_arn: `${homeAccount}:role/shop/web` };
    await write('config/client', { access_key: '', secret_key: '' });
    expect((await write('role/ambient', role)).status).toBe(204);
    await write('config/client', aws.clientConfig);
    expect(
      (await writeAsTenant('auth/aws/config/client', { ...aws.clientConfig, access_key: '', secret_key: '' })).status,
    ).toBe(204);
    expect((await writeAsTenant('auth/aws/role/web', role)).text).toContain('only the root namespace');
    await writeAsTenant('auth/aws/config/client', aws.clientConfig);
    expect((await writeAsTenant('auth/aws/role/web', role)).text).toMatch(/127\.0\.0\.1.*allow/);
    expect((await writeAsTenant('auth/aws/login', await sign(aws.homeWeb, 'web'))).text).toMatch(/127\.0\.0\.1.*allow/);
  });

  test('works over gRPC', async () => {
    const client = openClient({ addresses: [node.grpc], caPem: readFileSync(node.caFile, 'utf8') });
    onTestFinished(() => client.close());
    const { auth } = requireApplied(await client.login.awsLogin(await sign(aws.homeWeb, 'web')));
    expect(auth?.policies).toContain('web');
  });

  test.each([
    ['role/ec2', { auth_type: 'ec2', bound_ami_id: 'ami-1' }],
    ['role/web', { auth_type: 'ec2' }],
    ['role/web', { inferred_entity_type: 'ec2_instance' }],
    ['login', { role: 'web', pkcs7: 'AAAA' }],
  ])('refuses the EC2 method at %s', async (path, body) => {
    expect(await write(path, body)).toMatchObject({ status: 400, text: expect.stringContaining('the EC2 method') });
  });

  test('keeps signed requests and the secret key out of logs and responses', async () => {
    const tune = { audit_non_hmac_request_keys: ['iam_request_headers'] };
    expect((await node.call('POST', 'sys/auth/aws/tune', { body: tune })).status).toBe(400);
    const fields = await sign({ ...aws.homeWeb, secretAccessKey: 'wrong' }, 'web');
    const texts = [
      await write('login', fields),
      await node.call('GET', 'auth/aws/config/client'),
      await node.call('GET', 'sys/login-failures'),
    ];
    const output = [...texts.map(({ text }) => text), node.logged, node.audited].join();
    for (const secret of [fields.iam_request_headers, aws.homeWeb.sessionToken, aws.clientConfig['secret_key']])
      expect(output).not.toContain(secret);
  });
});

// Sends the same requests to Vault and to a node, and compares their responses and their calls to moto.
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { expect, onTestFinished, test } from 'vitest';
import { accountArn, type AwsProxy, formatPolicy, startAwsProxy } from '../../../support/aws-proxy.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { startReferenceServer } from '../../../support/reference-server.ts';
import { TestClient } from '../../../support/test-client.ts';

const policyArn = `${accountArn}:policy/read`;
const roleArn = `${accountArn}:role/web`;
const policies = { policy_arns: policyArn, policy_document: JSON.stringify(JSON.parse(formatPolicy()), undefined, 2) };
const user = { credential_type: 'iam_user' };
const session = { credential_type: 'assumed_role' };
const invalidRoles = [
  {},
  { credential_type: 'other' },
  { credential_type: 'federation_token', session_tags: 'a=b' },
  { arn: 'a' },
  { ...user, policy: '{}' },
  ...[
    { role_arns: roleArn },
    { default_sts_ttl: 900 },
    { max_sts_ttl: 900 },
    { session_tags: 'a=b' },
    { external_id: 'a' },
  ].map((fields) => ({ ...user, ...fields })),
  ...[{ user_path: 'a' }, { policy_document: '{' }, { permissions_boundary_arn: roleArn }].map((fields) => ({
    ...user,
    ...fields,
  })),
  ...[{ user_path: '/a/' }, { permissions_boundary_arn: policyArn }, { default_sts_ttl: 9, max_sts_ttl: 5 }].map(
    (fields) => ({ ...session, ...fields }),
  ),
];

type Step = readonly [line: string, body?: JsonFields];

const listSteps = (rootConfig: JsonFields): readonly Step[] => [
  ['POST sys/mounts/aws', { type: 'aws' }],
  ...['GET aws/config/root', 'GET aws/config/lease', 'LIST aws/roles', 'LIST aws/static-roles'].map(
    (line): Step => [line],
  ),
  ['POST aws/config/root', rootConfig],
  ['POST aws/config/root', { max_retries: 2 }],
  ['GET aws/config/root'],
  ['POST aws/config/root', { rotation_period: '1h' }],
  ['POST aws/config/lease', { lease: '1h' }],
  ['POST aws/config/lease', { lease: '1h', lease_max: '2h' }],
  ['GET aws/config/lease'],
  ...invalidRoles.map((body): Step => ['POST aws/roles/invalid', body]),
  [
    'POST aws/roles/U',
    { ...user, ...policies, iam_groups: 'team', iam_tags: 'a=b', permissions_boundary_arn: policyArn },
  ],
  ['POST aws/roles/U', { user_path: '/shop/' }],
  ...['GET aws/roles/U', 'GET aws/roles/u', 'GET aws/creds/absent', 'GET aws/creds/U'].map((line): Step => [line]),
  ['POST sys/leases/renew', { increment: 100 }],
  ['POST sys/leases/revoke', { sync: true }],
  ...[
    { credential_type: 'federation_token' },
    { ...policies, iam_groups: 'team', default_sts_ttl: '36h' },
    { policy: policies.policy_document },
    { default_sts_ttl: 1_000 },
    { arn: policyArn },
    { arn: roleArn },
    { default_sts_ttl: 1_000 },
  ].flatMap((body): Step[] => [
    ['POST aws/roles/f', body],
    ['GET aws/roles/f'],
    ['GET aws/creds/f'],
    ['POST aws/sts/f'],
  ]),
  ['POST aws/config/root', { username_template: '{{.PolicyName}}.{{.Type}}.{{.DisplayName}}-{{random 20}}' }],
  ['POST aws/sts/U', { ttl: 1_000 }],
  [
    'POST aws/roles/a@b',
    {
      ...session,
      ...policies,
      role_arns: roleArn,
      iam_groups: 'team',
      session_tags: 'a=b',
      external_id: 'shop',
      max_sts_ttl: 2_000,
    },
  ],
  ...['GET aws/roles/a@b', 'LIST aws/roles', 'GET aws/creds/a@b', 'POST sys/leases/renew'].map((line): Step => [line]),
  ['POST aws/sts/a@b', { ttl: 1_000, role_session_name: 'a b' }],
  ['POST aws/roles/a@b', { iam_groups: [] }],
  ['POST aws/sts/a@b', { ttl: 10 }],
  ['POST aws/sts/a@b', { role_arn: `${roleArn}2` }],
  ['POST aws/roles/a@b', { role_arns: [roleArn, `${roleArn}2`] }],
  ...['GET aws/sts/a@b', 'DELETE aws/roles/a@b', 'DELETE aws/roles/a@b'].map((line): Step => [line]),
  ['POST aws/static-roles/s', { rotation_period: 3_600 }],
  ['POST aws/static-roles/s', { username: 'backup', rotation_period: 3_600 }],
  ['POST aws/static-roles/s', { rotation_period: 7_200 }],
  ...['GET aws/static-roles/s', 'GET aws/static-creds/s', 'GET aws/static-creds/absent', 'LIST aws/static-roles'].map(
    (line): Step => [line],
  ),
  ...['DELETE aws/static-roles/s', 'GET aws/static-roles/s', 'POST aws/config/rotate-root'].map((line): Step => [line]),
];

/** Replaces generated values, and removes the fields that only Lockstep has. */
function normalize(value: unknown, line: string): unknown {
  const text = JSON.stringify(value ?? null, (name, member: unknown) => {
    if (name === 'set_source_identity' || (line.includes('static-creds') && /^(ttl|rotation_period)$/.test(name)))
      return undefined;
    if (/^(access_key|secret_key|se\w+_token|expiration|AccessKeyId)$/.test(name) && member !== null)
      return typeof member;
    // The order of a statement's keys differs.
    if (name === 'Policy') return JSON.parse(String(member));
    // Vault rounds the remaining time down.
    return /^(ttl|lease_duration)$/.test(name) ? Math.round(Number(member) / 100) : member;
  });
  return JSON.parse(
    text
      .replaceAll(/"vault-\d{10}-[A-Za-z\d]{15}"/g, '"FEDERATED"')
      .replaceAll(/(-\d{10})?-[A-Za-z\d]{20}\b/g, '-RANDOM')
      .replaceAll(/\.(root|token)-|-(root|token)-/g, '-CALLER-'),
  );
}

async function runSteps(aws: AwsProxy, name: string, address: string, token: string): Promise<readonly unknown[]> {
  const results: unknown[] = [];
  let leaseId = '';
  // The leader's scheduler may revoke a lease while the request does, and so repeat a removal during any later step.
  const seen = new Set<string>();
  const isRepeatedRemoval = (call: AwsProxy['calls'][number]): boolean =>
    /^(Delete|Detach|Remove)/.test(call['Action'] ?? '') && seen.size === seen.add(JSON.stringify(call)).size;
  const client = new TestClient({ http: address }, { token });
  for (const [line, fields] of listSteps(await aws.createRootConfig(name))) {
    const [method = '', path = ''] = line.split(' ');
    aws.calls.length = 0;
    const body = path.startsWith('sys/leases') ? { ...fields, lease_id: leaseId } : (fields ?? {});
    const response = await client.call(method, path, method === 'POST' ? { body } : {});
    const { data, lease_id: id, lease_duration, renewable } = response.body;
    if (typeof id === 'string' && id !== '') leaseId = id;
    const changes = aws.calls
      .filter(({ Action = '' }) => !/^(Get(?!FederationToken)|List)/.test(Action))
      .filter((call) => !isRepeatedRemoval(call))
      .map((call) => ({ ...call, UserName: call['UserName']?.replace(name, 'ROOT') }));
    results.push(normalize({ line, status: response.status, data, lease_duration, renewable, changes }, line));
  }
  return results;
}

test("responses and changes in AWS equal Vault's", async (context) => {
  const motoCommand = findMotoServerCommand() ?? context.skip('moto is not installed');
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const vault = await startReferenceServer({ program: 'vault' });
  onTestFinished(vault.close);
  const aws = await startAwsProxy(motoCommand);
  onTestFinished(aws.close);
  await aws.iam.createUser({ UserName: 'backup' });
  const expected = await runSteps(aws, 'reference', vault.address, vault.rootToken);
  expect(await runSteps(aws, 'lockstep', node.http, node.rootToken)).toEqual(expected);
  expect(JSON.stringify(expected)).toMatch(/CreateUser.*DeleteUser.*GetFederationToken.*security_token.*expiration/);
});

import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createToken } from '../plugins/scripted-mounts.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
await node.data('POST', 'sys/mounts/aws', { type: 'aws' });
const roleArn = 'arn:aws:iam::123456789012:role/admin';
const policyArn = 'arn:aws:iam::aws:policy/AdministratorAccess';

test.each([
  ['denied_parameters = { policy_arns = ["*Access"] }', { arn: policyArn }, 403],
  ['denied_parameters = { credential_type = ["iam_user"] }', { policy: '{}' }, 403],
  ['denied_parameters = { permissions_boundary_arn = [] }', { policy: '{}' }, 403],
  ['allowed_parameters = { role_arns = ["*/web"], "*" = [] }', { arn: roleArn }, 403],
  ['allowed_parameters = { credential_type = ["*_token"] }', { credential_type: 'iam_user,federation_token' }, 403],
  ['allowed_parameters = { role_arns = ["*/web"], arn = ["*/admin"] }', { arn: roleArn }, 200],
  ['denied_parameters = { arn = ["*Access"] }', { arn: roleArn }, 200],
  ['denied_parameters = { policy_arns = [] }', { credential_type: 'assumed_role', arn: '' }, 204],
])('with %s, a write of the role %j returns %i', async (rule, body, status) => {
  const token = await createToken(node, `path "aws/roles/*" {\ncapabilities = ["update"]\n${rule}\n}`);
  expect((await node.call('PUT', 'aws/roles/app', { token, body })).status).toBe(status);
});

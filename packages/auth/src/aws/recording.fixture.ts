import type { RecordingScenario } from '@lockstep/contract/recording-scenario';

/** Records every kind of fact of the AWS auth method, without a request to AWS. */
export const runScenario: RecordingScenario = async (send) => {
  const write = (path: string, data: { readonly [name: string]: unknown }): Promise<unknown> =>
    send({ operation: 'write', path, data });
  const client = { sts_endpoint: 'http://127.0.0.1:1', iam_endpoint: 'http://127.0.0.1:1' };
  await write('sys/auth/aws', { type: 'aws' });
  await write('auth/aws/config/client', { ...client, endpoint: 'http://127.0.0.1:1' });
  await send({ operation: 'delete', path: 'auth/aws/config/client' });
  await write('auth/aws/config/client', { ...client, access_key: 'recorded', secret_key: 'recorded' });
  await write('auth/aws/config/identity', { iam_alias: 'unique_id' });
  for (const account of ['111122223333', '444455556666'])
    await write(`auth/aws/config/sts/${account}`, { sts_role: `arn:aws:iam::${account}:role/lockstep` });
  await send({ operation: 'delete', path: 'auth/aws/config/sts/444455556666' });
  for (const role of ['web', 'gone'])
    await write(`auth/aws/role/${role}`, { bound_iam_principal_arn: 'arn:aws:iam::111122223333:role/*' });
  await send({ operation: 'delete', path: 'auth/aws/role/gone' });
  const paths = ['config/client', 'config/identity', 'config/sts/111122223333', 'role/web'];
  return paths.map((path) => ({ operation: 'read', path: `auth/aws/${path}` }));
};

// The agent and `lockstep run` deliver AWS credentials, and boto3 uses them.
import { execFile, execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import { accountArn, type AwsProxy, startAwsProxy } from '../../../support/aws-proxy.fixture.ts';
import { Machine } from '../../workloads/agent/agent.fixture.ts';
import { SecretsCluster } from '../../workloads/agent/secrets-cluster.fixture.ts';

const motoCommand = findMotoServerCommand();
/** Prints the caller's ARN and key, once for each line of its input. It keeps one client, as an application does. */
const application = `
import boto3, os, sys
session = boto3.Session()
sts = session.client('sts', endpoint_url=os.environ['STS_URL'], region_name='us-east-1')
for line in sys.stdin:
    print(sts.get_caller_identity()['Arn'], session.get_credentials().access_key, flush=True)`;
let aws: AwsProxy;
let cluster: SecretsCluster;
let python: string;
let env: NodeJS.ProcessEnv;

beforeEach((context) => context.skip(motoCommand === undefined, 'moto is not installed'));
beforeAll(async () => {
  if (motoCommand === undefined) return;
  // moto depends on boto3, so its interpreter has it.
  const moto = execFileSync('sh', ['-c', 'realpath "$(command -v "$0")"', motoCommand], { encoding: 'utf8' });
  python = join(dirname(moto), 'python3');
  cluster = await SecretsCluster.start();
  aws = await startAwsProxy(motoCommand);
  env = {
    ...docCommandEnv,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    STS_URL: aws.endpoint,
  };
  await aws.iam.createUser({ UserName: 'backup' });
  await cluster.write('sys/mounts/aws', { type: 'aws' });
  await cluster.node.data('POST', 'aws/config/root', await aws.createRootConfig('lockstep'));
  await cluster.write('aws/config/lease', { lease: '10m', lease_max: '1h' });
  await cluster.write('aws/roles/user', { credential_type: 'iam_user' });
  await cluster.write('aws/roles/web', {
    credential_type: 'assumed_role',
    role_arns: `${accountArn}:role/web`,
    default_sts_ttl: '15m',
  });
  await cluster.write('aws/static-roles/backup', { username: 'backup', rotation_period: '5m' });
  await cluster.createPolicy('hosts', ['aws/*']);
});
afterAll(() => Promise.all(motoCommand === undefined ? [] : [aws.close(), cluster.close()]));

/** Starts the application, and returns a function that makes it call AWS. */
function startApplication(variables: NodeJS.ProcessEnv): () => Promise<string> {
  const child = spawn(python, ['-c', application], {
    env: { ...env, ...variables },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async () => {
    child.stdin.write('\n');
    return String((await lines.next()).value);
  };
}

const sources = [
  ['aws/creds/user', /:user\/vault-/],
  ['aws/sts/web', /:assumed-role\/web\/vault-/],
  ['aws/static-creds/backup', /:user\/backup /],
] as const;

test.each(sources)("run sets the SDK's variables from %s, in place of inherited ones", async (path, identity) => {
  const { http: LOCKSTEP_ADDR, caFile: LOCKSTEP_CACERT, rootToken: LOCKSTEP_TOKEN } = cluster.node;
  const inherited = { AWS_SESSION_TOKEN: 'stale', AWS_SECURITY_TOKEN: 'stale', AWS_ACCESS_KEY_ID: 'stale' };
  const args = [join(repositoryRoot, 'scripts/bundle/cli.cjs'), 'run', '-env', `AWS=${path}`, '--', python, '-c'];
  const script = `${application}\nassert session.get_credentials().token != 'stale'`;
  const running = promisify(execFile)(process.execPath, [...args, script], {
    env: { ...env, ...inherited, LOCKSTEP_ADDR, LOCKSTEP_CACERT, LOCKSTEP_TOKEN },
  });
  running.child.stdin?.end('\n');
  expect((await running).stdout).toMatch(identity);
  expect(await aws.listGeneratedUsers()).toEqual([]);
});

test.each(sources)(
  "the agent's files from %s work, and a running SDK follows a replacement",
  async (from, identity) => {
    const machine = await Machine.create(cluster, from.replaceAll('/', '-'));
    onTestFinished(() => machine.stop());
    const files = { credentials: { from, format: 'aws-credentials' }, 'aws.json': { from, format: 'aws-process' } };
    await machine.start({ app: { files } });
    await machine.waitUntilReady('app');
    const config = join(machine.folder, 'aws-config');
    writeFileSync(config, `[default]\ncredential_process = cat ${machine.getPath('app/aws.json')}\n`);
    const callWithProcess = startApplication({ AWS_CONFIG_FILE: config });
    const callWithFile = startApplication({ AWS_SHARED_CREDENTIALS_FILE: machine.getPath('app/credentials') });
    const first = await callWithProcess();
    expect([first, await callWithFile()]).toEqual([expect.stringMatching(identity), first]);

    const [leaseId] = await cluster.listLeases(from);
    const readKeyId = (): string => machine.readJson('app/aws.json')['AccessKeyId'] ?? '';
    await cluster.write(from.includes('static') ? 'aws/rotate-role/backup' : `sys/leases/revoke/${leaseId}`);
    await machine.waitFor(() => !first.endsWith(readKeyId()));
    expect((await callWithProcess()).split(' ')).toEqual([expect.any(String), readKeyId()]);
  },
);

test('the agent extends an IAM user and replaces a session before they expire', async () => {
  // The clock's offset moves no timer, so only a source that polls notices it.
  await cluster.write('sys/policies/acl/polling', { policy: 'path "sys/revalidate" { capabilities = ["deny"] }' });
  const machine = await Machine.create(cluster, 'renewing', { token_policies: 'hosts,polling' });
  onTestFinished(() => machine.stop());
  const format = 'aws-process';
  await machine.start({
    app: { files: { user: { from: 'aws/creds/user', format }, web: { from: 'aws/sts/web', format } } },
  });
  await machine.waitUntilReady('app');
  const user = machine.readJson('app/user');
  const web = machine.readJson('app/web');
  machine.clockOffsetMs = 9.5 * 60_000;
  await machine.waitFor(() => machine.readJson('app/user')['Expiration'] !== user['Expiration']);
  expect(machine.readJson('app/user')['AccessKeyId']).toBe(user['AccessKeyId']);
  machine.clockOffsetMs = 12 * 60_000;
  await machine.waitFor(() => machine.readJson('app/web')['AccessKeyId'] !== web['AccessKeyId']);
});

test('the agent requests one session with the lifetime and the name of its source', async () => {
  await cluster.write('aws/roles/app', { credential_type: 'assumed_role', role_arns: `${accountArn}:role/web` });
  await cluster.write('sys/policies/acl/app', { policy: 'path "aws/sts/app" { capabilities = ["update"] }' });
  const machine = await Machine.create(cluster, 'long', { token_policies: 'app', token_ttl: '24h' });
  onTestFinished(() => machine.stop());
  const files = { aws: { from: 'aws/sts/app', ttl: '12h', role_session_name: 'long', format: 'aws-process' } };
  for (const _ of ['start', 'restart']) {
    await machine.start({ app: { files } });
    await machine.waitUntilReady('app');
  }
  expect(aws.calls.filter((call) => call['RoleSessionName'] === 'long')).toMatchObject([{ DurationSeconds: '43200' }]);
  expect((Date.parse(machine.readJson('app/aws')['Expiration'] ?? '') - Date.now()) / 3_600_000).toBeCloseTo(12, 1);
});

// Sends the same AWS logins to Lockstep and HashiCorp Vault, from Vault's CLI, Lockstep's CLI and hvac, and compares
// the results. Then imports Vault's mount. moto verifies the signatures. OpenBao has no built-in AWS method.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { isolateNetwork } from '../../../scripts/isolate-network.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import {
  type AwsCredentials,
  homeAccount,
  otherAccount,
  otherAccountId,
  startAwsAccounts,
} from '../../support/aws-accounts.fixture.ts';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { startReferenceServer } from '../../support/reference-server.ts';
import { TestClient } from '../../support/test-client.ts';
import {
  clientInstallDirectory,
  installClient,
  pythonInstallation,
  vaultInstallation,
} from '../clients/runner/install.ts';
import { type Command, runProgram } from '../clients/runner/run-program.ts';

interface Server {
  readonly address: string;
  readonly token: string;
}

const motoCommand = findMotoServerCommand();
assert(motoCommand !== undefined, 'moto_server is not on the PATH; see .ci/install-tools');
for (const installation of [vaultInstallation, pythonInstallation]) await installClient(installation);
isolateNetwork();
const vaultProgram = join(clientInstallDirectory, 'vault/bin/vault');
const lockstepProgram = [process.execPath, join(repositoryRoot, 'scripts/bundle/cli.cjs')] as const;
const environment = { PATH: process.env['PATH'], HOME: clientInstallDirectory, AWS_EC2_METADATA_DISABLED: 'true' };

await using cleanup = new AsyncDisposableStack();
const aws = cleanup.adopt(await startAwsAccounts(motoCommand), ({ close }) => close());
const node = cleanup.adopt(await startTestNode(), (opened) => opened.close());
const reference = cleanup.adopt(await startReferenceServer({ program: vaultProgram }), ({ close }) => close());
const vault: Server = { address: reference.address, token: reference.rootToken };
const lockstep: Server = { address: node.http, token: node.rootToken };

const send = (server: Server, method: string, path: string, body?: { readonly [name: string]: unknown }) =>
  new TestClient({ http: server.address }).call(method, path, { token: server.token, body });

async function configure(server: Server, mount: string): Promise<void> {
  const bind = (arn: string) => ({ bound_iam_principal_arn: arn, token_policies: 'web', token_ttl: '1h' });
  const writes = {
    'config/client': { ...aws.clientConfig, iam_server_id_header_value: 'here' },
    'config/identity': { iam_metadata: 'account_id,auth_type,canonical_arn,client_arn,client_user_id' },
    [`config/sts/${otherAccountId}`]: { sts_role: `${otherAccount}:role/lockstep` },
    'role/web': bind(`${homeAccount}:role/shop/web`),
    'role/other': bind(`${otherAccount}:role/shop/web`),
    'role/named': { ...bind(`${homeAccount}:role/web,${homeAccount}:user/people/ann`), resolve_aws_unique_ids: false },
    'role/paths': bind(`${homeAccount}:role/shop/*,${homeAccount}:user/people/*`),
    'role/star': bind('*'),
  };
  await send(server, 'POST', `sys/auth/${mount}`, { type: 'aws' });
  for (const [path, body] of Object.entries(writes)) {
    const { status, text } = await send(server, 'POST', `auth/${mount}/${path}`, body);
    assert(status < 300, `${path}: ${text}`);
  }
}

const hvacLogin = `import hvac, json, os, sys
e = os.environ
print(json.dumps(hvac.Client(url=e['VAULT_ADDR']).auth.aws.iam_login(e['AWS_ACCESS_KEY_ID'], e['AWS_SECRET_ACCESS_KEY'],
  e.get('AWS_SESSION_TOKEN'), role=sys.argv[1] or None, header_value=sys.argv[2], mount_point=sys.argv[3])))`;
const loginArguments = (role: string, serverId: string, mount: string): readonly string[] => [
  'login',
  '-method=aws',
  `-path=${mount}`,
  '-no-store',
  '-format=json',
  `role=${role}`,
  `header_value=${serverId}`,
];
const clients = {
  vault: (...given) => [vaultProgram, ...loginArguments(...given)],
  lockstep: (...given) => [...lockstepProgram, ...loginArguments(...given)],
  hvac: (...given) => [join(clientInstallDirectory, 'python/bin/python'), '-c', hvacLogin, ...given],
} satisfies { readonly [name: string]: (role: string, serverId: string, mount: string) => Command };

/** Logs in and renews the token. Returns undefined if the server rejects the login. */
async function logIn(server: Server, command: Command, credentials: AwsCredentials): Promise<object | undefined> {
  const { status, output } = await runProgram(command, {
    env: {
      ...environment,
      VAULT_ADDR: server.address,
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_SESSION_TOKEN: credentials.sessionToken,
    },
  });
  if (status !== 0) {
    assert.match(output, /does not belong|error making upstream request|Server-ID header|entry for role/);
    return undefined;
  }
  const { auth } = JSON.parse(output.slice(0, output.lastIndexOf('}') + 1));
  const holder = { ...server, token: auth.client_token };
  const { display_name } = Object((await send(holder, 'GET', 'auth/token/lookup-self')).body['data']);
  const renewal = (await send(holder, 'POST', 'auth/token/renew-self', {})).status;
  const metadata = { ...auth.metadata, role_id: typeof auth.metadata.role_id };
  return { metadata, policies: auth.policies, ttl: auth.lease_duration, display_name, renewal };
}

const forged = { ...aws.homeWeb, secretAccessKey: 'wrong' };
const cases: readonly (readonly [
  keyof typeof clients,
  AwsCredentials,
  role: string,
  serverId: string,
  isAdmitted: boolean,
])[] = [
  ['vault', aws.homeWeb, 'web', 'here', true],
  ['vault', aws.ann, 'paths', 'here', true],
  ['vault', forged, 'web', 'here', false],
  ['lockstep', aws.homeWeb, 'web', 'here', true],
  ['hvac', aws.homeWeb, '', 'here', true],
  ['hvac', aws.homeWeb, 'named', 'here', true],
  ['hvac', aws.homeWeb, 'paths', 'here', true],
  ['hvac', aws.otherWeb, 'other', 'here', true],
  ['hvac', aws.homeWeb, 'web', 'there', false],
  ['hvac', aws.homeWeb, 'star', 'here', false],
  ['hvac', aws.homeWeb, 'other', 'here', false],
  ['hvac', aws.otherWeb, 'paths', 'here', false],
  ['hvac', aws.ann, 'named', 'here', false],
  ['hvac', aws.ann, '', 'here', false],
];
await Promise.all([configure(vault, 'aws'), configure(lockstep, 'aws')]);
for (const [client, credentials, role, serverId, isAdmitted] of cases) {
  const command = clients[client](role, serverId, 'aws');
  const [expected, actual] = await Promise.all([vault, lockstep].map((server) => logIn(server, command, credentials)));
  assert.deepEqual(actual, expected);
  assert.equal(actual !== undefined, isAdmitted);
  console.log(`ok: ${client} is ${isAdmitted ? 'admitted' : 'rejected'} by both servers for the role "${role}"`);
}

await configure(vault, 'moved');
const runImport = (...args: readonly string[]) =>
  runProgram([...lockstepProgram, 'import', ...args], {
    env: {
      ...environment,
      VAULT_ADDR: vault.address,
      VAULT_TOKEN: vault.token,
      LOCKSTEP_ADDR: lockstep.address,
      LOCKSTEP_TOKEN: lockstep.token,
    },
  });
const imported = await runImport('vault', '--mount', 'auth/moved');
assert.equal(imported.status, 0, imported.output);
assert.match(imported.output, /does not return its secret_key/);
for (const path of ['config/client', 'config/identity', `config/sts/${otherAccountId}`, 'role/web', 'role/named']) {
  const [source, target] = await Promise.all(
    [vault, lockstep].map((server) => send(server, 'GET', `auth/moved/${path}`)),
  );
  assert.equal(target?.status, 200);
  // Vault returns null for an empty list, and lacks OpenBao's token_strictly_bind_ip.
  const known = Object.entries(Object(target.body['data'])).filter(
    ([name, value]) => JSON.stringify(value) !== '[]' && name !== 'token_strictly_bind_ip',
  );
  for (const [name, value] of known) assert.deepEqual(value, Object(source?.body['data'])[name], `${path}: ${name}`);
}
assert(await logIn(lockstep, clients.hvac('web', 'here', 'moved'), aws.homeWeb));
console.log('ok: the imported mount has the same roles and IDs, and admits the same principal');

const withTokens = await runImport('status', '--ignore', 'secret');
assert.equal(withTokens.status, 3, withTokens.output);
assert.match(
  withTokens.output,
  new RegExp(`live tokens: ${cases.filter(([, , , , isAdmitted]) => isAdmitted).length};`),
);
await send(vault, 'PUT', 'sys/leases/revoke-prefix/auth/aws', { sync: true });
const withoutTokens = await runImport('status', '--ignore', 'secret');
assert.equal(withoutTokens.status, 0, withoutTokens.output);
console.log("ok: import status reports Vault's tokens until they are revoked");

// A thief uses one stolen login under a second name, or finishes a login after the release.
import { CreateRoleCommand, IAMClient } from '@aws-sdk/client-iam';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { redirectUri } from '@lockstep/auth/jwt/provider.fixture';
import { afterAll, beforeAll, describe, expect, test, onTestFinished } from 'vitest';
import { homeAccount } from '../../../support/aws-accounts.fixture.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { hasValidToken, lookUpSelf } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, readContainmentStatus } from './containment.fixture.ts';
import { isAccepted } from './thief.fixture.ts';
import { beginMfaLogin, beginOidcLogin, type PendingLogin } from './thief-flows.fixture.ts';
import {
  buildAwsSettings,
  createLdapUser,
  enrollHost,
  password,
  replaceLogins,
  signAws,
} from './thief-host.fixture.ts';
import { people, send, type Site, startSite, writeAll } from './thief-site.fixture.ts';

const resources = new AsyncDisposableStack();
let site: Site;
let root: TestClient;
let mountCount = 0;

beforeAll(async () => {
  site = await startSite(resources, { isInProcess: true });
  root = site.node.client;
  createLdapUser(site, 'kim ross', 'uid: kross', 'mail: kim@example.com');
});
afterAll(() => resources.disposeAsync());

/** Returns the path of a new auth mount. */
async function mount(type: string, objects: { readonly [path: string]: JsonFields }): Promise<string> {
  const path = `auth/${type}-${++mountCount}/`;
  await root.write(`sys/${path.slice(0, -1)}`, { type });
  // The tests share their credentials, which an earlier test's mount must no longer accept.
  onTestFinished(async () => {
    await root.send('DELETE', `sys/${path.slice(0, -1)}`);
  });
  await writeAll(site.node, path, objects);
  return path;
}

interface Theft {
  /** The login whose entity the operator contains. */
  readonly known: PendingLogin;
  /** The other uses of the same credential, by name. */
  readonly others: { readonly [name: string]: PendingLogin };
  /** The names whose tokens work after the containment. */
  readonly survivors: readonly string[];
  /** Changes the settings so that they allow no second entity. The existing tokens keep working. */
  readonly restrict?: () => Promise<unknown>;
  /** Deletes the survivors' role, which ends their tokens. */
  readonly deleteRole?: () => Promise<unknown>;
}

/** Contains the known login, and expects a listed entity for each survivor. */
async function expectContained({ known, others, survivors, restrict, deleteRole }: Theft): Promise<void> {
  const tokens: (readonly [name: string, token: string])[] = [];
  const logIn = async (): Promise<void> => {
    for (const [name, login] of Object.entries(others))
      await isAccepted(login().then(({ client_token }) => tokens.push([name, String(client_token)])));
  };
  const entityId = String((await known())['entity_id']);
  await logIn();
  expect(tokens.length).toBeGreaterThan(0);
  const { containment } = await containPrincipal(root, entityId);
  expect(await isAccepted(known())).toBe(false);
  await logIn();
  await root.send('DELETE', `identity/entity/id/${entityId}`);
  await logIn();
  const observe = async (): Promise<object> => {
    const working = new Set<string>();
    for (const [name, token] of tokens) if (await hasValidToken(root.with({ token }))) working.add(name);
    const { gaps, review } = await readContainmentStatus(root, containment.id);
    return { survivors: [...working], gaps, entities: review.total };
  };
  const expected = { survivors, gaps: [], entities: survivors.length };
  expect(await observe()).toEqual(expected);
  if (survivors.length === 0) return;
  await restrict?.();
  await deleteRole?.();
  expect(await observe(), 'after the mount is restricted').toEqual(
    deleteRole ? { ...expected, survivors: [] } : expected,
  );
}

describe('LDAP', () => {
  const spellings = [
    'Kim Ross',
    'kim  ross',
    'kim ross ',
    'kim\u00a0ross',
    '\u212aim ross',
    '\uff4bim ross',
    'kim ro\u00df',
    'kim ro\u017fs',
    'k\u0130m ross',
    'ki\u00adm ross',
    'k\\69m ross',
    'kim r*',
  ];
  const otherNames = ['kross', 'kim@example.com'];
  const searching = { binddn: 'cn=admin,dc=example,dc=com', bindpass: 'admin-password' };
  const byMail = { ...searching, userfilter: '(|(uid={{.Username}})(mail={{.Username}}))' };
  test.for<[string, JsonFields, names: readonly string[], survivors: readonly string[]]>([
    ['another spelling', searching, spellings, []],
    ['another spelling, without a search account', {}, spellings, []],
    ['another spelling, with case_sensitive_names', { case_sensitive_names: true }, spellings, []],
    ['another spelling, with username_as_alias', { ...searching, username_as_alias: true }, spellings, []],
    ["the entry's other names", byMail, otherNames, []],
    ["the entry's other names, with username_as_alias", { ...byMail, username_as_alias: true }, otherNames, otherNames],
  ])('%s', async ([, config, names, survivors]) => {
    const path = await mount('ldap', { config: { url: site.ldap.url, userdn: people, userattr: 'uid', ...config } });
    const logInAs =
      (name: string): PendingLogin =>
      () =>
        send(site.node, { path: `${path}login/${encodeURIComponent(name)}`, body: { password } });
    await expectContained({
      known: logInAs('kim ross'),
      others: Object.fromEntries(names.map((name) => [name, logInAs(name)])),
      survivors,
      restrict: () => root.write(`${path}config`, { username_as_alias: false }),
    });
  });
});

/** Returns the ARN of a new role. With a shared one, a containment would list the entities of earlier tests. */
async function createAwsRole(): Promise<string> {
  const Statement = [{ Effect: 'Allow', Action: 'sts:AssumeRole', Principal: { AWS: `${homeAccount}:user/lockstep` } }];
  const role = {
    RoleName: `build-${mountCount}`,
    AssumeRolePolicyDocument: JSON.stringify({ Version: '2012-10-17', Statement }),
  };
  await new IAMClient(buildAwsSettings(site)).send(new CreateRoleCommand(role));
  return `${homeAccount}:role/${role.RoleName}`;
}

const sameRole = 'the same role';
test.for<[alias: string, arnOfOtherRole: string, survivors: readonly string[]]>([
  ['role_id', `${homeAccount}:user/people/ann`, []],
  ['role_id', sameRole, ['role']],
  ['role_id', `${homeAccount}:role/b*`, ['role']],
  ['unique_id', sameRole, []],
  ['canonical_arn', sameRole, []],
  ['full_arn', sameRole, ['session']],
])('another AWS session, with the alias %s and a second role for %s', async ([iam_alias, arn, survivors]) => {
  const awsRole = await createAwsRole();
  const path = await mount('aws', {
    'config/client': site.aws.clientConfig,
    'config/identity': { iam_alias },
    'role/build': { bound_iam_principal_arn: awsRole },
    'role/other': { bound_iam_principal_arn: arn === sameRole ? awsRole : arn },
  });
  const logInAs =
    (RoleSessionName: string, role: string): PendingLogin =>
    async () => {
      const sts = new STSClient(buildAwsSettings(site));
      const { Credentials: key } = await sts.send(new AssumeRoleCommand({ RoleArn: awsRole, RoleSessionName }));
      const credentials = {
        accessKeyId: String(key?.AccessKeyId),
        secretAccessKey: String(key?.SecretAccessKey),
        sessionToken: String(key?.SessionToken),
      };
      return await send(site.node, { path: `${path}login`, body: await signAws(credentials, role) });
    };
  await expectContained({
    known: logInAs('i-1', 'build'),
    others: { session: logInAs('i-2', 'build'), role: logInAs('i-1', 'other') },
    survivors,
    restrict: () => root.write(`${path}config/identity`, { iam_alias: 'role_id' }),
    ...(survivors.includes('role') && { deleteRole: () => root.send('DELETE', `${path}role/other`) }),
  });
});

test('an OIDC role of the mount with another user_claim', async () => {
  const createLogin = async (user_claim: string): Promise<PendingLogin> => {
    await root.write(`auth/oidc/role/${user_claim}`, { user_claim, allowed_redirect_uris: redirectUri });
    return async () => await (await beginOidcLogin(site, user_claim))();
  };
  await expectContained({
    known: await createLogin('sub'),
    others: { email: await createLogin('email') },
    survivors: ['email'],
    deleteRole: () => root.send('DELETE', 'auth/oidc/role/email'),
  });
});

test('a Kubernetes role of the mount with another alias_name_source', async () => {
  site.kubernetes.accounts.create('shop/pod');
  const jwt = await site.kubernetes.accounts.token('shop/pod');
  const bound = { bound_service_account_names: 'pod', bound_service_account_namespaces: 'shop' };
  await root.write('auth/kubernetes/role/uid', bound);
  const logInAt =
    (role: string): PendingLogin =>
    () =>
      send(site.node, { path: 'auth/kubernetes/login', body: { role, jwt } });
  await expectContained({
    known: logInAt('hosts'),
    others: { uid: logInAt('uid') },
    survivors: ['uid'],
    deleteRole: () => root.send('DELETE', 'auth/kubernetes/role/uid'),
  });
});

test('a Kubernetes role with another alias that was deleted before the containment', async () => {
  site.kubernetes.accounts.create('shop/job');
  const jwt = await site.kubernetes.accounts.token('shop/job');
  const bound = { bound_service_account_names: 'job', bound_service_account_namespaces: 'shop' };
  await root.write('auth/kubernetes/role/deleted', bound);
  const known = await root.obtainToken('auth/kubernetes/login', { role: 'hosts', jwt });
  const other = await root.obtainToken('auth/kubernetes/login', { role: 'deleted', jwt });
  const entityId = await lookUpSelf(other, 'entity_id');
  await root.send('DELETE', 'auth/kubernetes/role/deleted');
  const { review } = await containPrincipal(root, await lookUpSelf(known, 'entity_id'));
  expect(review.items).toMatchObject([{ kind: 'entity', path: `identity/entity/id/${entityId}` }]);
  await containPrincipal(root, entityId);
  expect(await hasValidToken(other)).toBe(false);
});

test('a login that was authenticated before the containment yields no token after the release', async () => {
  const host = await enrollHost(site, 'web-1');
  const entity_id = await root.read<string>('identity/entity/name/web-1', 'data.id');
  const secret = { method_id: host.methodId, entity_id };
  const url = await root.write('identity/mfa/method/totp/admin-generate', secret, 'data.url');
  const mfa = await beginMfaLogin(site, { path: 'auth/mfa/login/web-1', body: { password } }, url);
  // In the other modes, the last request reaches the provider, which can refuse it.
  const oidc = await beginOidcLogin(site, 'web-1-direct');
  const principal = (await containPrincipal(root, 'web-1')).containment.id;
  await replaceLogins(site, host);
  await root.write('sys/containment/release', { principal });
  expect({ mfa: await isAccepted(mfa()), oidc: await isAccepted(oidc()) }).toEqual({ mfa: false, oidc: false });
});

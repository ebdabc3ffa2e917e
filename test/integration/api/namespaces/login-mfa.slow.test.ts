// The expected outcomes are those of OpenBao 2.7, except where a comment says otherwise.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { computePasscode, createMfaUser, type MfaUser } from '../../../support/login-mfa.fixture.ts';
import type { TestResponse } from '../../../support/test-client.ts';

let node: TestNode;
let rootMethod: string;
let teamMethod: string;

async function createMethod(namespace: string, name: string): Promise<string> {
  const body = await node.client.send('POST', `${namespace}identity/mfa/method/totp`, {
    issuer: 'Acme',
    method_name: name,
  });
  return String(getAt(body, 'data.method_id'));
}

async function createUser(namespace: string, name: string, methodId: string): Promise<MfaUser> {
  const accessor = String(getAt((await node.call('GET', `${namespace}sys/auth`)).body, 'data.userpass/.accessor'));
  return await createMfaUser((path, body) => node.client.send('POST', namespace + path, body), {
    name,
    accessor,
    methodId,
  });
}

async function enforce(namespace: string, methodId: string): Promise<void> {
  const path = `${namespace}identity/mfa/login-enforcement/people`;
  await node.client.write(path, { mfa_method_ids: [methodId], auth_method_types: ['userpass'] });
  onTestFinished(async () => {
    await node.call('DELETE', path);
  });
}

function logIn(namespace: string, { name }: MfaUser, ...passcodes: readonly string[]): Promise<TestResponse> {
  const headers = { 'x-vault-mfa': passcodes.join(',') };
  return node.call('POST', `${namespace}auth/userpass/login/${name}`, { token: '', body: { password: 'pw' }, headers });
}

const hasToken = ({ body }: TestResponse): boolean => Boolean(getAt(body, 'auth.client_token'));

beforeAll(async () => {
  node = await startTestNode();
  for (const path of ['sys/namespaces/team', 'team/sys/namespaces/web', 'sys/namespaces/other'])
    await node.client.write(path, {});
  for (const namespace of ['', 'team/', 'team/web/', 'other/'])
    await node.client.write(`${namespace}sys/auth/userpass`, { type: 'userpass' });
  rootMethod = await createMethod('', 'app');
  teamMethod = await createMethod('team/', 'app');
});
afterAll(async () => await node.close());

test("an ancestor's enforcement applies below it, and the login is validated only in its own namespace", async () => {
  const user = await createUser('team/web/', 'ann', rootMethod);
  await enforce('', rootMethod);
  const requestId = getAt((await logIn('team/web/', user)).body, 'auth.mfa_requirement.mfa_request_id');
  const body = { mfa_request_id: requestId, mfa_payload: { app: [computePasscode(user.url)] } };
  const validate = (namespace: string): Promise<TestResponse> =>
    node.call('POST', 'sys/mfa/validate', { token: '', body, headers: { 'x-vault-namespace': namespace } });
  for (const namespace of ['root', 'team', 'other']) expect(hasToken(await validate(namespace))).toBe(false);
  const token = String(getAt((await validate('team/web')).body, 'auth.client_token'));
  const { body: self } = await node.call('GET', 'team/web/auth/token/lookup-self', { token });
  expect(self['data']).toMatchObject({ namespace_path: 'team/web/', entity_id: user.entityId });
});

test('an enforcement applies neither above nor beside its namespace', async () => {
  await enforce('team/', teamMethod);
  const outcomes: boolean[] = [];
  for (const namespace of ['', 'other/', 'team/', 'team/web/'])
    outcomes.push(hasToken(await logIn(namespace, await createUser(namespace, 'bob', rootMethod))));
  expect(outcomes).toEqual([true, true, false, false]);
});

test("a namespace cannot replace or change an ancestor's enforcement or method", async () => {
  await enforce('', rootMethod);
  await enforce('team/', teamMethod);
  const user = await createUser('team/', 'cy', teamMethod);
  const generated = await node.client.send('POST', 'team/identity/mfa/method/totp/admin-generate', {
    method_id: rootMethod,
    entity_id: user.entityId,
  });
  const own = `team/app:${computePasscode(user.url)}`;
  expect((await logIn('team/', user, own)).text).toContain('failed to satisfy enforcement people');
  expect(
    hasToken(await logIn('team/', user, own, `app:${computePasscode(String(getAt(generated, 'data.url')))}`)),
  ).toBe(true);
  // Lockstep qualifies the second of two enforcements that have the same name.
  const constraints = getAt((await logIn('team/', user)).body, 'auth.mfa_requirement.mfa_constraints');
  expect(Object.keys(constraints as object)).toEqual(['people', 'team/people']);
  const body = { issuer: 'Team', method_id: rootMethod };
  for (const [method, path] of [
    ['POST', rootMethod],
    ['POST', 'import'],
    ['DELETE', rootMethod],
  ] as const)
    expect(
      (await node.call(method, `team/identity/mfa/method/totp/${path}`, method === 'POST' ? { body } : {})).status,
    ).toBe(400);
});

test("a namespace sees its ancestors' methods, but not a sibling's", async () => {
  const list = async (namespace: string): Promise<unknown> =>
    getAt((await node.call('LIST', `${namespace}identity/mfa/method`)).body, 'data.keys');
  expect(await list('team/web/')).toEqual([rootMethod, teamMethod].sort());
  expect(await list('other/')).toEqual([rootMethod]);
  const body = { mfa_method_ids: [teamMethod], auth_method_types: ['userpass'] };
  expect((await node.call('POST', 'other/identity/mfa/login-enforcement/a', { body })).status).toBe(400);
});

// OpenBao refuses the deletion. A tenant could then keep an ancestor from deleting its method.
test('logins are denied after an ancestor deletes the method of their enforcement', async () => {
  const methodId = await createMethod('', 'temporary');
  const user = await createUser('other/', 'di', methodId);
  await enforce('other/', methodId);
  expect((await node.call('DELETE', `identity/mfa/method/totp/${methodId}`)).status).toBe(204);
  expect(hasToken(await logIn('other/', user))).toBe(false);
  expect((await logIn('other/', user, `${methodId}:${computePasscode(user.url)}`)).status).toBe(403);
});

test('wrong codes count toward the lockout in a namespace that has reached its storage quota', async () => {
  const user = await createUser('team/', 'eve', rootMethod);
  await enforce('', rootMethod);
  await node.client.write('sys/quotas/namespace/team', { max_storage_bytes: 1 });
  onTestFinished(async () => {
    await node.client.send('POST', 'sys/quotas/namespace/team', { max_storage_bytes: 0 });
  });
  for (let count = 0; count < 5; count++) expect((await logIn('team/', user, 'app:wrong!')).status).toBe(403);
  expect((await logIn('team/', user, `app:${computePasscode(user.url)}`)).text).toContain('maximum TOTP validation');
});

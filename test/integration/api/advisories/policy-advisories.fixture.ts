import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { getStringField } from './string-field.fixture.ts';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';

/** Creates a user with the policy and logs in. Returns the token and entity ID. */
async function createUserAndLogIn(
  target: TestClient,
  policy: string,
): Promise<{ readonly token: string; readonly entity: string }> {
  const name = generateUniqueName('person');
  await target.write(`sys/policies/acl/${name}`, { policy });
  await target.write(`auth/userpass/users/${name}`, { password: 'a word', token_policies: name });
  const auth = await target
    .with({ token: '' })
    .write<JsonFields>(`auth/userpass/login/${name}`, { password: 'a word' }, 'auth');
  return { token: getStringField(auth, 'client_token'), entity: getStringField(auth, 'entity_id') };
}

const rootVariants = ['root', 'Root', ' root', 'root\u0000', 'ROOT '];

/** Regression tests for published vulnerabilities in ACL policies. */
export const policyAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'applies a deny rule to every case variant of its path (CVE-2026-89322, CVE-2026-93335)',
    run: async (target) => {
      const policy = `path "auth/userpass/users/*" { capabilities = ["create", "update", "read"] }
        path "auth/userpass/users/root-op" { capabilities = ["deny"] }
        path "secret/data/*" { capabilities = ["read"] }
        path "secret/data/example" { capabilities = ["deny"] }`;
      const { token } = await createUserAndLogIn(target, policy);
      const body = { password: 'a word' };
      const users = ['root-op', 'Root-Op', 'ROOT-OP'].map((name) =>
        target.status('POST', `auth/userpass/users/${name}`, { token, body }),
      );
      const secrets = ['example', 'EXAMPLE', 'other'].map((name) =>
        target.status('GET', `secret/data/${name}`, { token }),
      );
      return await Promise.all([...users, ...secrets]);
    },
    expected: [403, 403, 403, 403, 403, 404],
  },
  {
    name: 'rejects variants of the root policy name on entities and groups (CVE-2024-9180, CVE-2025-5999)',
    run: async (target) => {
      const name = generateUniqueName('climber');
      const { token, entity } = await createUserAndLogIn(target, 'path "secret/data/mine" { capabilities = ["read"] }');
      const statuses = await Promise.all(
        rootVariants.flatMap((root) => [
          target.status('POST', `identity/entity/id/${entity}`, { body: { policies: [root] } }),
          target.status('POST', 'identity/group', {
            body: { name: `${name}${rootVariants.indexOf(root)}`, policies: [root], member_entity_ids: [entity] },
          }),
        ]),
      );
      return [
        statuses.every((status) => status === 400),
        await target.status('GET', 'sys/mounts', { token }),
        await target.status('GET', 'auth/token/lookup-self', { token }),
      ];
    },
    expected: [true, 403, 200],
  },
  {
    name: 'prevents entity metadata from widening a templated path (CVE-2026-71543, B76)',
    run: async (target) => {
      const policy = 'path "secret/data/{{identity.entity.metadata.team}}" { capabilities = ["read"] }';
      const { token, entity } = await createUserAndLogIn(target, policy);
      const statuses: number[] = [];
      for (const team of ['blue', '*', '+', 'a/b', '']) {
        await target.write(`identity/entity/id/${entity}`, { metadata: { team } });
        statuses.push(await target.status('GET', `secret/data/${team === 'a/b' ? team : 'blue'}`, { token }));
      }
      return statuses;
    },
    expected: [404, 403, 403, 403, 403],
  },
  {
    name: 'rejects templates with unknown identity fields (B76)',
    run: async (target) =>
      await Promise.all(
        ['identity.entity.__proto__', 'identity.entity.password', 'identity.entity.name'].map((variable, index) => {
          const policy = `path "secret/data/{{${variable}}}" { capabilities = ["read"] }`;
          return target.status('POST', `sys/policies/acl/${generateUniqueName(`template-${index}`)}`, {
            body: { policy },
          });
        }),
      ),
    expected: [400, 400, 204],
  },
  {
    name: 'ignores inherited object properties when checking allowed parameters (B77)',
    run: async (target) => {
      const policy = `path "cubbyhole/+" { capabilities = ["create", "update"]
        allowed_parameters = { "colour" = ["red"] } }`;
      const { token } = await createUserAndLogIn(target, policy);
      const put = (body: { readonly [name: string]: unknown }): Promise<number> =>
        target.status('POST', 'cubbyhole/a', { token, body });
      return [await put({ colour: 'red' }), await put({ colour: 'blue' }), await put({ constructor: 'red' })];
    },
    expected: [204, 403, 403],
  },
];

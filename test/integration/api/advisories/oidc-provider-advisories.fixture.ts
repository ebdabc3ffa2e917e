import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';

type Body = { readonly [name: string]: unknown };
const provider = 'identity/oidc/provider/default';
const redirectUri = 'https://app.example/callback';

/** Creates a client that admits only the parent of a new user's group. */
async function setUp(target: TestClient) {
  const name = generateUniqueName('app');
  await target.write(`auth/userpass/users/${name}`, { password: 'pw' });
  const login = await target
    .with({ token: '' })
    .write<JsonFields>(`auth/userpass/login/${name}`, { password: 'pw' }, 'auth');
  const child = await target.write('identity/group', { member_entity_ids: [login['entity_id']] });
  const parent = await target.write('identity/group', { member_group_ids: [child['id']] });
  await target.write(`identity/oidc/assignment/${name}`, { group_ids: [parent['id']] });
  await target.write(`identity/oidc/client/${name}`, { assignments: name, redirect_uris: redirectUri });
  const { client_id, client_secret } = await target.read<JsonFields>(`identity/oidc/client/${name}`);
  const common = { client_id, redirect_uri: redirectUri };
  const post = async (path: string, token: string, body: Body): Promise<Body> =>
    (await target.call('POST', `${provider}/${path}`, { token, body: { ...common, ...body } })).body;
  return {
    name,
    authorize: (body: Body = {}) =>
      post('authorize', String(login['client_token']), { response_type: 'code', scope: 'openid', ...body }),
    redeem: (code: unknown) => post('token', '', { grant_type: 'authorization_code', client_secret, code }),
  };
}

/** Regression tests for the published faults of Vault's and OpenBao's OIDC providers, and of similar ones. */
export const oidcProviderAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'an assignment admits an inherited member, and a code works once (vault#14013)',
    run: async (target) => {
      const { authorize, redeem } = await setUp(target);
      const { code } = await authorize();
      return [(await redeem(code))['token_type'], (await redeem(code))['error']];
    },
    expected: ['Bearer', 'invalid_grant'],
  },
  {
    name: 'checks the redirect URI before other parameters (vault#16600, vault#16601, GHSA-2wvm-8mvp-22qv)',
    run: async (target) => {
      const { authorize } = await setUp(target);
      const faults = [{ scope: '' }, { request: 'a' }, { request_uri: 'a' }, { prompt: 'none' }];
      const responses = await Promise.all(
        faults.map((one) => authorize({ ...one, redirect_uri: 'https://a.example' })),
      );
      return [...new Set(responses.map(({ error }) => error)), (await authorize({ request: 'a' }))['error']];
    },
    expected: ['invalid_redirect_uri', 'request_not_supported'],
  },
  {
    name: 'an ID token is not a token of the API, and a list does not reveal client secrets',
    run: async (target) => {
      const { authorize, redeem } = await setUp(target);
      const tokens = await redeem((await authorize())['code']);
      const { text } = await target.call('GET', 'identity/oidc/client?list=true');
      const status = await target.status('GET', 'auth/token/lookup-self', { token: String(tokens['id_token']) });
      return [status === 400 || status === 403, text.includes('client_id'), text.includes('secret')];
    },
    expected: [true, true, false],
  },
];

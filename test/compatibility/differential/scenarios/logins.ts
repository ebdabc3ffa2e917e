import { tokenVariablesToProbe } from '../probes.ts';
import {
  type ApiRequest,
  type Fields,
  get,
  type Operation,
  defineOperation,
  post,
  remove,
  type Scenario,
  type Step,
} from '../scenario.ts';
import {
  buildEnableAuthRequests,
  jwtRole,
  logIn,
  secondLoopbackAddress,
  passwordHashes,
  samplePolicyLists,
  defineTokenRenewalOperation,
} from './steps.ts';

const role = 'auth/$run/role/web';
const roleSpellings = [role, 'auth/$run/role/WEB'];
const initialSettings = { token_policies: ['reader', 'admin'], token_period: '2h' };
const addresses = ['127.0.0.1', secondLoopbackAddress];
const tokenSettings = [
  { token_period: 0, token_ttl: '1h' },
  { token_period: '1h' },
  { token_explicit_max_ttl: '1h' },
  // Give the token at least one policy. Otherwise OpenBao refuses to renew it if the user's policy list was never set.
  { token_no_default_policy: true, token_policies: ['reader'] },
];

/**
 * The operations that all auth methods share. `required` holds the fields that are needed to create the role or user.
 */
function roleOperations(
  spellings: readonly string[],
  required: Fields,
  lists = samplePolicyLists,
): readonly Operation[] {
  const write = (path: string, settings: Fields): ApiRequest => post(path, { ...required, ...settings });
  return [
    defineOperation('change policies', 2, [spellings, lists], (path, policies) =>
      write(path, { token_policies: policies }),
    ),
    defineOperation('bind to CIDR', 1, [spellings, [[secondLoopbackAddress], ['127.0.0.1/32'], []]], (path, cidrs) =>
      write(path, { token_bound_cidrs: cidrs }),
    ),
    defineOperation('change token settings', 1, [spellings, tokenSettings], write),
    defineOperation('delete', 1, [spellings], (path) => remove(path)),
    defineTokenRenewalOperation(4),
  ];
}

/**
 * Adds an Idempotency-Key header. OpenBao ignores the header and authorizes every retry again. Comparing the two
 * servers shows whether Lockstep wrongly allows a retry.
 */
const withIdempotencyKey = (request: ApiRequest): ApiRequest => ({
  ...request,
  headers: { 'Idempotency-Key': '$command' },
});

const user = 'auth/$run/users/ann';
const password = { password_hash: passwordHashes.first };
/**
 * Policy lists for test users. The names are lower case, because OpenBao cannot renew a token if one of the user's
 * policy names contains upper case.
 */
const userPolicyLists = [['reader'], ['admin'], ['reader', 'admin'], [], 'admin,reader', [' admin']];
const failedLogin = withIdempotencyKey(logIn('token', { password: 'wrong' }, 'login/ann'));

export const userpassScenario: Scenario = {
  name: 'userpass',
  setup: [
    ...buildEnableAuthRequests('userpass'),
    post(user, { ...password, ...initialSettings }),
    logIn('token', { password: 'first' }, 'login/ann'),
  ],
  operations: [
    ...roleOperations([user, 'auth/$run/users/Ann'], password, userPolicyLists),
    defineOperation(
      'log in',
      5,
      [tokenVariablesToProbe, ['ann', 'ANN'], addresses],
      (variable, name, localAddress) => ({
        ...logIn(variable, { password: 'first' }, `login/${name}`),
        localAddress,
      }),
    ),
    defineOperation('change password', 1, [Object.values(passwordHashes)], (hash) =>
      post(user, { password_hash: hash }),
    ),
    defineOperation('retry failed login', 1, [], () => [failedLogin, failedLogin]),
  ],
};

const credentials = { role_id: '$roleId', secret_id: '$secretId' };
const issueSecretId = (body: Fields): readonly Step[] => [
  get(`${role}/role-id`, { save: { roleId: 'data.role_id' } }),
  post(`${role}/secret-id`, body, { save: { secretId: 'data.secret_id' } }),
];

export const appRoleScenario: Scenario = {
  name: 'approle',
  setup: [
    ...buildEnableAuthRequests('approle'),
    post(role, initialSettings),
    ...issueSecretId({ num_uses: 2 }),
    logIn('token', credentials),
  ],
  operations: [
    ...roleOperations(roleSpellings, {}),
    defineOperation('log in', 4, [tokenVariablesToProbe, addresses], (variable, localAddress) => ({
      ...logIn(variable, credentials),
      localAddress,
    })),
    defineOperation(
      'issue secret ID',
      3,
      [[{}, { num_uses: 1 }, { num_uses: 2 }, { cidr_list: `${secondLoopbackAddress}/32` }]],
      issueSecretId,
    ),
    defineOperation('destroy secret ID', 1, [], () => post(`${role}/secret-id/destroy`, { secret_id: '$secretId' })),
    defineOperation('retry revoked login', 2, [tokenVariablesToProbe], (variable) => {
      const login = withIdempotencyKey(logIn(variable, credentials));
      return [login, post('auth/token/revoke', { token: `$${variable}` }), login];
    }),
  ],
};

/** Changes the JWT issuer's published key. Then rewrites the auth configuration to clear both servers' JWKS caches. */
const publishKey = (publishedKey: 'A' | 'B'): readonly Step[] => [
  { issuer: { publishedKey } },
  post('auth/$run/config', { jwks_url: '$issuerUrl/jwks', jwks_ca_pem: '$issuerCa', jwt_supported_algs: ['ES256'] }),
];
const logInWithJwt = (variable: string, token: string): ApiRequest => ({
  ...logIn(variable, { role: 'web', jwt: token }),
  isIndependent: true,
});

export const jwtScenario: Scenario = {
  name: 'jwt',
  setup: [
    ...buildEnableAuthRequests('jwt'),
    ...publishKey('A'),
    post(role, { ...jwtRole, ...initialSettings }),
    logInWithJwt('token', '$jwtInOps'),
  ],
  operations: [
    ...roleOperations(roleSpellings, jwtRole),
    defineOperation('log in', 7, [tokenVariablesToProbe, ['$jwtInOps', '$jwtInUpperCase', '$jwtByKeyB']], logInWithJwt),
    defineOperation('publish key', 3, [['A', 'B']], publishKey),
    defineOperation('configure static key', 1, [['$keyA', '$keyB']], (key) =>
      post('auth/$run/config', { jwt_validation_pubkeys: [key], jwt_supported_algs: ['ES256'] }),
    ),
    defineOperation(
      'bind claims',
      1,
      [[{ bound_subject: 'ann' }, { bound_claims: { groups: 'OPS' } }, { bound_audiences: ['Lockstep'] }]],
      (bounds) => post(role, { ...jwtRole, ...bounds }),
    ),
  ],
};

const configureReviewer = (token: string): ApiRequest =>
  post('auth/$run/config', {
    kubernetes_host: '$issuerUrl',
    kubernetes_ca_cert: '$issuerCa',
    disable_local_ca_jwt: true,
    token_reviewer_jwt: token,
  });
const podRole = { bound_service_account_names: ['web'], bound_service_account_namespaces: ['shop'] };

export const kubernetesScenario: Scenario = {
  name: 'kubernetes',
  setup: [
    ...buildEnableAuthRequests('kubernetes'),
    { issuer: { hasServiceAccount: true } },
    configureReviewer('$podJwt'),
    post(role, { ...podRole, ...initialSettings }),
    logInWithJwt('token', '$podJwt'),
  ],
  operations: [
    ...roleOperations(roleSpellings, podRole),
    defineOperation('log in', 4, [tokenVariablesToProbe], (variable) => logInWithJwt(variable, '$podJwt')),
    defineOperation('delete or restore account', 2, [[false, true]], (hasServiceAccount) => ({
      issuer: { hasServiceAccount },
    })),
    defineOperation('configure reviewer', 1, [['', '$podJwt']], configureReviewer),
    defineOperation('bind accounts', 1, [['db', 'Web', 'w*']], (name) =>
      post(role, { ...podRole, bound_service_account_names: [name] }),
    ),
  ],
};

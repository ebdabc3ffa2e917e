// Requests and values that several scenarios use.
import { tokenVariablesToProbe } from '../probes.ts';
import { type ApiRequest, type Fields, get, type Operation, defineOperation, post } from '../scenario.ts';

/** bcrypt hashes of the passwords `first` and `second`, at OpenBao's minimum cost, which keeps logins fast. */
export const passwordHashes = {
  first: '$2b$05$/UkI39oqF0zWd.0mB/FJkevRielcT7WtXGoonraboiuT8ENpxPgpW',
  second: '$2b$05$NAxpDxGaglSM5knKQNfxd.kjOvJFFrYqvJ6wl2yVqPPwgnVXyIJCi',
} as const;

export const samplePolicyLists: readonly unknown[] = [
  ['reader'],
  ['admin'],
  ['reader', 'admin'],
  [],
  ['Admin'],
  [' admin'],
];

/** Clients connect from 127.0.0.1 unless a request sets this address. */
export const secondLoopbackAddress = '127.0.0.2';

/**
 * Returns requests that enable an auth method and save its accessor as `$mountAccessor`. For userpass, they also
 * disable lockout, which would make later test logins fail.
 */
export function buildEnableAuthRequests(type: string): readonly ApiRequest[] {
  return [
    post('sys/auth/$run', { type }),
    ...(type === 'userpass' ? [post('sys/auth/$run/tune', { user_lockout_config: { lockout_disable: true } })] : []),
    get('sys/auth/$run', { save: { mountAccessor: 'data.accessor' } }),
  ];
}

/**
 * Returns request options that save the issued token and its accessor in scenario variables. For example, `admin` sets
 * `$admin` and `$adminAccessor`.
 */
export function saveTokenAs(variable: string): Pick<ApiRequest, 'save'> {
  return { save: { [variable]: 'auth.client_token', [`${variable}Accessor`]: 'auth.accessor' } };
}

export function logIn(variable: string, body: Fields, path = 'login'): ApiRequest {
  return post(`auth/$run/${path}`, body, { token: '', ...saveTokenAs(variable) });
}

/**
 * Writes a policy from a map of paths to rules. Uses HCL, because OpenBao drops Booleans from lists in a JSON policy.
 */
export function writePolicy(name: string, rules: { readonly [path: string]: Fields }): ApiRequest {
  const blocks = Object.entries(rules).map(
    ([path, rule]) => `path "${path}" ${JSON.stringify(rule).replaceAll(/"(\w+)":/g, '$1 = ')}`,
  );
  return post(`sys/policies/acl/${name}`, { policy: blocks.join('\n') });
}

/** Request that creates a token with the policy named `delegate` and stores it in the scenario variable `$delegate`. */
export const createDelegateTokenRequest: ApiRequest = post(
  'auth/token/create',
  { policies: ['delegate'] },
  saveTokenAs('delegate'),
);

export const jwtRole: Fields = {
  role_type: 'jwt',
  user_claim: 'sub',
  groups_claim: 'groups',
  bound_audiences: ['lockstep'],
};

/** Defines an operation that renews a token through `renew-self`, `renew` or `renew-accessor`. */
export function defineTokenRenewalOperation(
  weight: number,
  options: Pick<ApiRequest, 'isIndependent'> = { isIndependent: true },
): Operation {
  const requests = tokenVariablesToProbe.flatMap((variable) => [
    post('auth/token/renew-self', {}, { token: `$${variable}`, ...options }),
    post('auth/token/renew', { token: `$${variable}`, increment: '3h' }, options),
    post('auth/token/renew-accessor', { accessor: `$${variable}Accessor` }, options),
  ]);
  return defineOperation('renew', weight, [requests], (request) => request);
}

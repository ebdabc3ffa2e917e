import { tokenVariablesToProbe, policyResetRequests } from '../probes.ts';
import { type ApiRequest, get, defineOperation, post, remove, type Scenario } from '../scenario.ts';
import {
  createDelegateTokenRequest,
  secondLoopbackAddress,
  samplePolicyLists,
  defineTokenRenewalOperation,
  saveTokenAs,
  writePolicy,
} from './steps.ts';

const allowCreation = writePolicy('delegate', { 'auth/token/create*': { capabilities: ['update'] } });
const tokenOptions = [
  {},
  { ttl: '1h' },
  { explicit_max_ttl: '1h' },
  { renewable: false },
  { period: '2h' },
  { no_parent: true },
  { no_default_policy: true },
  { type: 'batch' },
];
const createParent = (policy: string): ApiRequest =>
  post('auth/token/create', { policies: ['delegate', policy] }, saveTokenAs('token'));

/** Tests child token creation, interleaved with token revocations and policy changes. */
export const tokensScenario: Scenario = {
  name: 'tokens',
  setup: [allowCreation, createParent('admin')],
  operations: [
    defineOperation('create parent', 2, [['reader', 'admin', 'ADMIN']], createParent),
    defineOperation(
      'create child',
      6,
      [['create', 'create-orphan'], [...samplePolicyLists, ['root'], ['Root']], tokenOptions],
      (path, policies, options) =>
        post(
          `auth/token/${path}`,
          { policies, ...options },
          { token: '$token', isIndependent: true, ...saveTokenAs('otherToken') },
        ),
    ),
    defineTokenRenewalOperation(3),
    defineOperation('revoke', 1, [['revoke', 'revoke-orphan'], tokenVariablesToProbe], (path, variable) =>
      post(`auth/token/${path}`, { token: `$${variable}` }),
    ),
    defineOperation('revoke self', 1, [tokenVariablesToProbe], (variable) =>
      post('auth/token/revoke-self', {}, { token: `$${variable}` }),
    ),
    defineOperation('delete policy', 1, [['admin', 'Admin', 'reader']], (name) => remove(`sys/policies/acl/${name}`)),
    defineOperation(
      'write policy',
      1,
      [
        ['admin', 'Admin', 'reader'],
        ['probe/*', 'probe/admin', '+/reader'],
        ['read', 'deny', 'list'],
      ],
      (name, path, capability) => writePolicy(name, { [path]: { capabilities: [capability] } }),
    ),
    defineOperation('restore policies', 1, [], () => policyResetRequests),
  ],
};

const role = 'auth/token/roles/$run';
const initialRole = { allowed_policies: ['reader', 'admin'], token_period: '2h' };
const roleSettings = [
  initialRole,
  { token_period: '1h' },
  { token_period: 0 },
  { token_explicit_max_ttl: '1h' },
  { renewable: false },
  { token_bound_cidrs: [secondLoopbackAddress] },
  { token_no_default_policy: true },
];
const createWithRole = (variable: string, policies: unknown): ApiRequest =>
  post('auth/token/create/$run', { policies }, { token: '$delegate', isIndependent: true, ...saveTokenAs(variable) });

/** A non-root token creates tokens through a token role while that role is changed or deleted. */
export const tokenRolesScenario: Scenario = {
  name: 'token-roles',
  setup: [allowCreation, createDelegateTokenRequest, post(role, initialRole), createWithRole('token', ['admin'])],
  operations: [
    defineOperation('create', 6, [tokenVariablesToProbe, samplePolicyLists], createWithRole),
    defineOperation(
      'restrict policies',
      2,
      [
        ['disallowed_policies', 'allowed_policies'],
        ['admin', 'Admin', ' ADMIN', 'Default', ''],
      ],
      (field, value) => post(role, { [field]: value }),
    ),
    defineOperation(
      'restrict by glob',
      1,
      [
        ['disallowed_policies_glob', 'allowed_policies_glob'],
        ['adm*', 'Adm*', ''],
      ],
      (field, value) => post(role, { [field]: value }),
    ),
    defineOperation('change role', 2, [roleSettings], (settings) => post(role, settings)),
    defineOperation('delete role', 1, [], () => remove(role)),
    defineTokenRenewalOperation(4),
  ],
};

const asLimited = { token: '$limited' };
const createLimited = (uses: number): ApiRequest =>
  post('auth/token/create', { policies: ['reader', 'delegate'], num_uses: uses }, saveTokenAs('limited'));
const failingRequests = [
  get('probe/admin', asLimited),
  get('cubbyhole/missing', asLimited),
  get('unmounted/path', asLimited),
  post('auth/token/renew-self', { increment: 'soon' }, asLimited),
  post('auth/token/create', {}, asLimited),
];

/** Tests that both successful and failed requests count toward a token's use limit. */
export const limitedUseTokenScenario: Scenario = {
  name: 'use-limits',
  setup: [allowCreation, createLimited(2)],
  operations: [
    defineOperation('create', 1, [[1, 2, 3]], createLimited),
    defineOperation(
      'succeed',
      2,
      [[get('probe/reader', asLimited), post('cubbyhole/note', { text: 'a' }, asLimited)]],
      (request) => request,
    ),
    defineOperation('fail', 2, [failingRequests], (request) => request),
  ],
};

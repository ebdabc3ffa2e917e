import { type ApiRequest, type Fields, get, defineOperation, post, remove, type Scenario } from '../scenario.ts';
import { createDelegateTokenRequest, buildEnableAuthRequests, writePolicy } from './steps.ts';

const asDelegate = { token: '$delegate', isIndependent: true };
const write = ['create', 'read', 'update', 'delete'];

/** API paths under which objects can be created, each paired with a valid request body. */
const collections = [
  ['auth/$run/users', { password: 'first' }],
  ['sys/policies/acl', { policy: '# empty' }],
  ['sys/policy', { policy: '# empty' }],
  ['auth/token/roles', { orphan: true }],
  ['identity/entity/name', { policies: ['reader'] }],
  ['identity/group/name', { policies: ['reader'] }],
] as const;
const names = ['open', 'guarded', 'GUARDED', 'Guarded', '%47uarded'];
/**
 * Malformed object names. They are used only in writes, because OpenBao can return 404 for a read or delete of such a
 * name even if the policy allows it.
 */
const malformedNames = ['%20guarded', 'guarded%20', 'guarded/'];

function protect(capabilities: readonly string[]): ApiRequest {
  const rules = collections.flatMap(([path]) => [
    [`${path}/*`, { capabilities: write }],
    [`${path}/guarded`, { capabilities }],
  ]);
  return writePolicy('delegate', Object.fromEntries(rules));
}

/**
 * Tries to bypass an ACL through path spelling. The token's policy allows access to all objects except one, and the
 * token requests that object under other spellings of its name.
 */
export const aclPathBypassScenario: Scenario = {
  name: 'paths',
  setup: [
    ...buildEnableAuthRequests('userpass'),
    ...collections.map(([path, body]) => post(`${path}/guarded`, body)),
    protect(['read']),
    createDelegateTokenRequest,
  ],
  operations: [
    defineOperation('change rule', 1, [[['read'], ['deny'], ['create'], ['list']]], protect),
    ...collections.map(([path, body]) =>
      defineOperation(`write ${path}`, 2, [[...names, ...malformedNames]], (name) =>
        post(`${path}/${name}`, body, asDelegate),
      ),
    ),
    defineOperation('read', 2, [collections, names], ([path, body], name) => [
      post(`${path}/${name}`, body),
      get(`${path}/${name}`, asDelegate),
    ]),
    defineOperation('delete', 2, [collections, names], ([path, body], name) => [
      remove(`${path}/${name}`, asDelegate),
      post(`${path}/guarded`, body),
    ]),
  ],
};

const role = 'auth/$run/role/web';

/** Test cases: [role field, value in the policy's parameter constraint, values to send in requests]. */
const fields = [
  ['token_policies', 'admin', ['reader', 'admin', 'Admin', ' admin', ['admin'], ['ADMIN'], 'reader,admin']],
  ['bind_secret_id', false, [true, false, 'false', '0', 0, 'F']],
  ['token_ttl', '2h', ['1h', '2h', '120m', 7200, '7200']],
] as const;

const constrain = (constraint: Fields): ApiRequest =>
  writePolicy('delegate', { [role]: { capabilities: write, ...constraint } });

/** Tries to bypass a policy's parameter constraints with alternative spellings of parameter names and values. */
export const aclParameterBypassScenario: Scenario = {
  name: 'parameters',
  setup: [
    ...buildEnableAuthRequests('approle'),
    post(role, { token_bound_cidrs: ['127.0.0.0/8'] }),
    constrain({}),
    createDelegateTokenRequest,
  ],
  operations: fields.flatMap(([field, named, values]) => {
    const constraints = [
      { denied_parameters: { [field]: [named] } },
      { denied_parameters: { [field]: [named, [named]] } },
      { denied_parameters: { [field.toUpperCase()]: [] } },
      { allowed_parameters: { [field]: [named] } },
      { required_parameters: [field] },
    ];
    const send = (name: string, value: unknown): ApiRequest => post(role, { [name]: value }, asDelegate);
    return [
      defineOperation(`constrain ${field}`, 2, [constraints, values], (constraint, value: unknown) => [
        constrain(constraint),
        send(field, value),
      ]),
      defineOperation(`write ${field}`, 1, [[field, field.toUpperCase()], values], send),
    ];
  }),
};

import { tokenVariablesToProbe } from '../probes.ts';
import { type ApiRequest, defineOperation, get, post, remove, type Scenario } from '../scenario.ts';
import { saveTokenAs, writePolicy } from './steps.ts';

// The second child's name starts with the first's, so that a comparison by prefix confuses them.
const parent = '$run';
const child = '$run/team';
const sibling = '$run/team2';
const tenants = [parent, child, sibling];
const namespaces = [...tenants, ''];

/** The ways to select a namespace. Each splits its path into a header and a path prefix. */
const selections = {
  header: (path: string) => [path, ''],
  path: (path: string) => ['', path],
  mixed: (path: string) => [path.split('/')[0], path.split('/').slice(1).join('/')],
  slashes: (path: string) => [`/${path}/`, ''],
  'root header': (path: string) => ['root', path],
  capitals: (path: string) => [path.replace('team', 'TEAM'), ''],
  'dot segments': (path: string) => [path.replace(/team2?/, 'team/../$&'), ''],
} as const;
type Selection = keyof typeof selections;
const commonSelections: readonly Selection[] = ['header', 'path', 'mixed'];
const allSelections: readonly Selection[] = [...commonSelections, 'slashes', 'root header', 'capitals', 'dot segments'];

function inNamespace(namespace: string, request: ApiRequest, selection: Selection = 'header'): ApiRequest {
  const [header = '', prefix = ''] = selections[selection](namespace);
  return {
    ...request,
    path: prefix === '' ? request.path : `${prefix}/${request.path}`,
    headers: { ...request.headers, ...(header === '' ? {} : { 'X-Vault-Namespace': header }) },
  };
}

const everything = { capabilities: ['create', 'read', 'update', 'delete', 'list', 'sudo'] };
const asToken = { token: '$token' };
const asTokenIndependently = { ...asToken, isIndependent: true };

const createToken = (variable: string, namespace: string, policy: string): ApiRequest =>
  inNamespace(namespace, post('auth/token/create', { policies: [policy] }, saveTokenAs(variable)));

const setup: readonly ApiRequest[] = [
  post('sys/namespaces/$run'),
  ...['team', 'team2'].map((name) => inNamespace(parent, post(`sys/namespaces/${name}`))),
  ...tenants.flatMap((namespace) =>
    [
      post('sys/mounts/probe', { type: 'kv', options: { version: '1' } }),
      post('probe/admin', { value: 'admin' }),
      writePolicy('admin', { '*': everything }),
      writePolicy('reader', { 'probe/*': { capabilities: ['read'] } }),
    ].map((request) => inNamespace(namespace, request)),
  ),
  createToken('token', parent, 'admin'),
  createToken('otherToken', sibling, 'reader'),
];

const probes = tokenVariablesToProbe.flatMap((variable) =>
  tenants.map((namespace) => inNamespace(namespace, get('probe/admin', { token: `$${variable}`, mustAgree: true }))),
);

const common = { setup, probes, isSlow: true };

const replaceToken = defineOperation(
  'replace token',
  2,
  [tokenVariablesToProbe, tenants, ['admin', 'admin', 'reader']],
  createToken,
);

/** Tests which namespaces a policy reaches, and that all ways to select a namespace give the same decision. */
export const namespacePoliciesScenario: Scenario = {
  name: 'namespace-policies',
  ...common,
  operations: [
    replaceToken,
    defineOperation(
      'write policy',
      4,
      [
        tenants,
        ['probe/*', 'team/probe/*', '+/probe/*', 'team*', 'team/*', '../team2/probe/*', '/probe/*', '$run/team/*'],
        [{}, { '*': everything }],
        ['read', 'deny'],
      ],
      (namespace, path, others, capability) =>
        inNamespace(namespace, writePolicy('admin', { ...others, [path]: { capabilities: [capability] } })),
    ),
    defineOperation('name a foreign policy', 1, [tenants, ['../admin', 'team/admin', 'root']], (namespace, policy) => ({
      ...createToken('otherToken', namespace, policy),
      isIndependent: true,
    })),
    defineOperation('read', 6, [namespaces, allSelections], (namespace, selection) =>
      inNamespace(namespace, get('probe/admin', asTokenIndependently), selection),
    ),
    defineOperation(
      'use a system path',
      4,
      [
        namespaces,
        ['mounts', 'audit', 'key-status', 'quotas/config', 'host-info', 'namespaces/team', 'namespaces/root'],
        commonSelections,
      ],
      (namespace, path, selection) => inNamespace(namespace, get(`sys/${path}`, asTokenIndependently), selection),
    ),
  ],
};

const otherTokenRequests = [
  post('auth/token/lookup', { token: '$otherToken' }, asTokenIndependently),
  post('auth/token/lookup-accessor', { accessor: '$otherTokenAccessor' }, asTokenIndependently),
  post('auth/token/renew', { token: '$otherToken' }, asTokenIndependently),
  post('auth/token/renew-accessor', { accessor: '$otherTokenAccessor' }, asTokenIndependently),
  post('sys/capabilities', { token: '$otherToken', paths: ['probe/admin'] }, asTokenIndependently),
  post('auth/token/revoke', { token: '$otherToken' }, asTokenIndependently),
];

/** Tests tokens of a parent, a child and a sibling that create, inspect and revoke each other. */
export const namespaceTokensScenario: Scenario = {
  name: 'namespace-tokens',
  ...common,
  operations: [
    replaceToken,
    defineOperation(
      'create child',
      4,
      [
        namespaces,
        [['admin'], ['reader'], [], ['root']],
        [{}, { type: 'batch' }, { no_parent: true }],
        commonSelections,
      ],
      (namespace, policies, options, selection) => {
        const save = { ...asTokenIndependently, save: { otherToken: 'auth.client_token' } };
        return inNamespace(namespace, post('auth/token/create', { policies, ...options }, save), selection);
      },
    ),
    defineOperation('use the other token', 6, [namespaces, otherTokenRequests, commonSelections], inNamespace),
    defineOperation('use own token', 2, [namespaces, ['lookup-self', 'renew-self', 'revoke-self']], (namespace, path) =>
      inNamespace(namespace, post(`auth/token/${path}`, {}, asToken)),
    ),
    defineOperation('use the cubbyhole', 2, [tenants, tenants, tokenVariablesToProbe], (first, second, reader) => [
      inNamespace(first, post('cubbyhole/$command', { value: 'a' }, asToken)),
      inNamespace(second, get('cubbyhole/$command', { token: `$${reader}`, isIndependent: true })),
    ]),
    defineOperation('wrap and unwrap', 2, [tenants, namespaces], (first, second) => [
      inNamespace(
        first,
        get('probe/admin', { headers: { 'X-Vault-Wrap-TTL': '1h' }, save: { wrapped: 'wrap_info.token' } }),
      ),
      inNamespace(second, post('sys/wrapping/unwrap', {}, { token: '$wrapped', isIndependent: true })),
    ]),
  ],
};

/** Pairs of a namespace and the path of a lock's target relative to it. */
const lockTargets = [
  [child, ''],
  [parent, '/team'],
  [parent, ''],
  ['', '/$run/team'],
  [child, '/../team2'],
] as const;
const callers = [asToken, {}];

/** Tests locks, and the creation and deletion of namespaces by tenants. */
export const namespaceLocksScenario: Scenario = {
  name: 'namespace-locks',
  ...common,
  operations: [
    replaceToken,
    defineOperation('lock', 2, [lockTargets, callers], ([namespace, target], caller) =>
      inNamespace(
        namespace,
        post(`sys/namespaces/api-lock/lock${target}`, {}, { ...caller, save: { key: 'data.unlock_key' } }),
      ),
    ),
    defineOperation(
      'unlock',
      6,
      [lockTargets, callers, [{ unlock_key: '$key' }, { unlock_key: 'wrong' }, {}]],
      ([namespace, target], caller, body) =>
        inNamespace(namespace, post(`sys/namespaces/api-lock/unlock${target}`, body, caller)),
    ),
    defineOperation('read', 3, [tenants, commonSelections, callers], (namespace, selection, caller) =>
      inNamespace(namespace, get('probe/admin', { ...caller, isIndependent: true }), selection),
    ),
    defineOperation(
      'create',
      3,
      [namespaces, ['$command', '$command', 'probe', 'root', 'sys', 'a/b']],
      (namespace, name) => inNamespace(namespace, post(`sys/namespaces/${name}`, {}, asTokenIndependently)),
    ),
    defineOperation('mount over a child', 1, [['team', 'team/kv']], (path) =>
      inNamespace(parent, post(`sys/mounts/${path}`, { type: 'kv' })),
    ),
    defineOperation('delete the parent', 1, [callers], (caller) => remove('sys/namespaces/$run', caller)),
  ],
};

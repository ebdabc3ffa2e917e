import { type ApiRequest, get, post } from './scenario.ts';

/** Each of these policies grants access to the secret of the same name. */
const policies = ['reader', 'admin'];

/**
 * Names of the scenario variables that hold tokens. After every test action, the test checks which secrets each of
 * these tokens can read. Do not list limited-use tokens, because each check would consume a use.
 */
export const tokenVariablesToProbe: readonly string[] = ['token', 'otherToken'];

/**
 * Read requests that show which secrets each token can access. They are sent to Lockstep and OpenBao after every test
 * action, and the results are compared.
 */
export const accessProbes: readonly ApiRequest[] = tokenVariablesToProbe.flatMap((variable) =>
  policies.map((name) => get(`probe/${name}`, { token: `$${variable}`, isIndependent: true })),
);

export const createProbeSecretsRequests: readonly ApiRequest[] = [
  post('sys/mounts/probe', { type: 'kv', options: { version: '1' } }),
  ...policies.map((name) => post(`probe/${name}`, { value: name })),
];

export const policyResetRequests: readonly ApiRequest[] = policies.map((name) =>
  post(`sys/policies/acl/${name}`, { policy: `path "probe/${name}" { capabilities = ["read"] }` }),
);

import { type ApiRequest, get, post } from './scenario.ts';

/** Each of these policies grants access to the secret of the same name. */
const policies = ['reader', 'admin'];

/**
 * Names of the scenario variables that hold tokens. The test checks each token's access after every command.
 * Limited-use tokens do not belong here, because each check would consume a use.
 */
export const tokenVariablesToProbe: readonly string[] = ['token', 'otherToken'];

/** Read requests sent after every command, to compare each token's access on Lockstep and OpenBao. */
export const accessProbes: readonly ApiRequest[] = tokenVariablesToProbe.flatMap((variable) =>
  policies.map((name) => get(`probe/${name}`, { token: `$${variable}`, isIndependent: true })),
);

export const secretSetupRequests: readonly ApiRequest[] = [
  post('sys/mounts/probe', { type: 'kv', options: { version: '1' } }),
  ...policies.map((name) => post(`probe/${name}`, { value: name })),
];

export const policyResetRequests: readonly ApiRequest[] = policies.map((name) =>
  post(`sys/policies/acl/${name}`, { policy: `path "probe/${name}" { capabilities = ["read"] }` }),
);

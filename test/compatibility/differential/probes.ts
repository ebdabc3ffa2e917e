import { type ApiRequest, get, post } from './scenario.ts';

/** Each of these policies grants access to the secret of the same name. */
const policies = ['reader', 'admin'];

/** The variables whose tokens are probed. Limited-use tokens need other variables, because a probe would spend a use. */
export const probedTokens: readonly string[] = ['token', 'otherToken'];

/** Sent after every command, to compare the access that each token has. */
export const accessProbes: readonly ApiRequest[] = probedTokens.flatMap((variable) =>
  policies.map((name) => get(`probe/${name}`, { token: `$${variable}`, isIndependent: true })),
);

export const createSecrets: readonly ApiRequest[] = [
  post('sys/mounts/probe', { type: 'kv', options: { version: '1' } }),
  ...policies.map((name) => post(`probe/${name}`, { value: name })),
];

export const resetPolicies: readonly ApiRequest[] = policies.map((name) =>
  post(`sys/policies/acl/${name}`, { policy: `path "probe/${name}" { capabilities = ["read"] }` }),
);

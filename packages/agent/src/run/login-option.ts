import { resolve } from 'node:path';
import type { SelectProxy } from '@lockstep/client/proxy-tunnel';
import { Secret } from '@lockstep/contract/secret';
import { loginKeys, parseLogin } from '../config/parse-login.ts';
import { ConfigError, parseSettings, type Setting } from '../config/setting.ts';
import { requestGitHubIdToken } from '../login/github-actions.ts';
import type { LoginMethod } from '../login/login-methods.ts';
import type { Environment } from './inheritance.ts';

export interface RunLogin {
  readonly login: LoginMethod;
  /** The variable that holds the login's credential, if any. */
  readonly variable?: string;
}

/**
 * Parses `METHOD,KEY=VALUE,…`, which has the methods and keys of the agent's `login`, or names a CI system.
 *
 * @param selectProxy - For requests to the CI system.
 * @throws {ConfigError} If the option is invalid, or the CI job has no identity.
 */
export function parseLoginOption(text: string, environment: Environment, selectProxy: SelectProxy): RunLogin {
  const [method = '', ...pairs] = text.split(',');
  const entries = [['method', method], ...pairs.map((pair) => pair.split(/=(.*)/s, 2))];
  // An item without a key is not quoted, because it may be a credential.
  if (entries.some((entry) => entry.length < 2) || new Set(entries.map(([key]) => key)).size < entries.length)
    throw new ConfigError('-login must have the form METHOD,KEY=VALUE,…, with each key once');
  try {
    const login = parseSettings(JSON.stringify({ login: Object.fromEntries(entries) }), '').get('login');
    login.get('method').asChoice([...Object.keys(loginKeys), 'github-actions', 'gitlab']);
    if (method === 'github-actions') return parseGitHubLogin(login, environment, selectProxy);
    if (method === 'gitlab') return parseGitLabLogin(login, environment);
    return { login: parseLogin(login, (path) => resolve(path.asText())) };
  } catch (error) {
    throw error instanceof ConfigError ? new ConfigError(error.message.replace(/^:1: login\.? ?/, '-login: ')) : error;
  }
}

function parseGitHubLogin(login: Setting, environment: Environment, selectProxy: SelectProxy): RunLogin {
  const common = parseJwtKeys(login, 'audience');
  const audience = login.get('audience').optional?.asText() ?? 'lockstep';
  const { ACTIONS_ID_TOKEN_REQUEST_URL: url = '', ACTIONS_ID_TOKEN_REQUEST_TOKEN: token } = environment;
  if (!token || !URL.canParse(url))
    return login.fail('this job cannot request an ID token; give it the permission "id-token: write"');
  const service = { url: new URL(url), token: Secret.fromText(token), selectProxy };
  return { login: { ...common, jwt: () => requestGitHubIdToken(service, audience) } };
}

function parseGitLabLogin(login: Setting, environment: Environment): RunLogin {
  const common = parseJwtKeys(login, 'variable');
  const given = login.get('variable').optional?.asText(/^\w+$/, "a variable's name");
  const names = given === undefined ? ['LOCKSTEP_ID_TOKEN', 'VAULT_ID_TOKEN'] : [given];
  const variable =
    names.find((name) => Boolean(environment[name])) ??
    login.fail(`this job has no ID token; declare ${names[0]} in its id_tokens`);
  return { login: { ...common, jwt: () => environment[variable] ?? '' }, variable };
}

function parseJwtKeys(login: Setting, otherKey: string) {
  login.allowKeys(['method', 'mount', 'role', otherKey]);
  const [mount, role] = [login.get('mount').optional?.asApiPath(), login.get('role').optional?.asText()];
  return { method: 'jwt', mount, role } as const;
}

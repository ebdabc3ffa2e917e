import { resolve } from 'node:path';
import type { SelectProxy } from '@lockstep/client/proxy-tunnel';
import { Secret } from '@lockstep/contract/secret';
import { loginKeys, parseLogin } from '../config/parse-login.ts';
import { ConfigError, parseJsonSettings, type Setting } from '@lockstep/service/delivery/setting';
import { requestGitHubIdToken } from '../login/github-actions.ts';
import type { LoginMethod } from '../login/login-methods.ts';
import { findPodTokenFile, projectedTokenFile } from '../login/pod-token.ts';
import { getLoginRole } from '../service/read-definition.ts';
import type { Environment } from './inheritance.ts';

export interface RunLogin {
  readonly login: LoginMethod;
  /** The variables that hold the login's credentials. */
  readonly variables?: readonly string[];
}

/** What each place must provide for a login. */
export const missingIdentities: { readonly [place in 'github' | 'gitlab' | 'kubernetes']: string } = {
  github: 'this job cannot request an ID token; give it the permission "id-token: write"',
  gitlab: 'this job has no ID token; declare LOCKSTEP_ID_TOKEN in its id_tokens, with "aud: lockstep"',
  kubernetes: `this pod has no service account token with the audience "lockstep"; mount one from a projected volume as ${projectedTokenFile}`,
};

/**
 * Parses `METHOD,KEY=VALUE,…`, which has the methods and keys of the agent's `login`, or names a CI system.
 *
 * @param selectProxy - For requests to the CI system.
 * @param service - The service whose login role is the default for a job or a pod.
 * @throws {ConfigError} If the option is invalid, or the CI job has no identity.
 */
export function parseLoginOption(
  text: string,
  environment: Environment,
  selectProxy: SelectProxy,
  service?: string,
): RunLogin {
  const [method = '', ...pairs] = text.split(',');
  const entries = [['method', method], ...pairs.map((pair) => pair.split(/=(.*)/s, 2))];
  // An item without a key is not quoted, because it may be a credential.
  if (entries.some((entry) => entry.length < 2) || new Set(entries.map(([key]) => key)).size < entries.length)
    throw new ConfigError('--login must have the form METHOD,KEY=VALUE,…, with each key once');
  try {
    const given = Object.fromEntries(entries);
    const login = parseJsonSettings({
      login: service === undefined ? given : addServiceDefaults(given, getLoginRole(service)),
    }).get('login');
    login.get('method').asChoice([...Object.keys(loginKeys), 'github-actions', 'gitlab']);
    if (method === 'github-actions') return parseGitHubLogin(login, environment, selectProxy);
    if (method === 'gitlab') return parseGitLabLogin(login, environment);
    const variables: string[] = [];
    const readVariable = (setting: Setting): string => {
      const name = setting.asText(/^\w+$/, "a variable's name");
      variables.push(name);
      // The name is not quoted, because it may be the credential itself.
      return environment[name] || setting.fail('names a variable that is empty or not set');
    };
    return { login: parseLogin(login, (path) => resolve(path.asText()), readVariable), variables };
  } catch (error) {
    throw error instanceof ConfigError ? new ConfigError(error.message.replace(/^login\.? ?/, '--login: ')) : error;
  }
}

function addServiceDefaults(given: { readonly [key: string]: string }, role: string): object {
  const { method = '', jwt_file: file } = given;
  if (method !== 'kubernetes') return ['jwt', 'github-actions', 'gitlab'].includes(method) ? { role, ...given } : given;
  const found = file ?? findPodTokenFile();
  if (found === undefined) throw new ConfigError(`--login: ${missingIdentities.kubernetes}`);
  return { role, ...given, jwt_file: found };
}

function parseGitHubLogin(login: Setting, environment: Environment, selectProxy: SelectProxy): RunLogin {
  const common = parseJwtKeys(login, 'audience');
  const audience = login.get('audience').optional?.asText() ?? 'lockstep';
  const { ACTIONS_ID_TOKEN_REQUEST_URL: url = '', ACTIONS_ID_TOKEN_REQUEST_TOKEN: token } = environment;
  if (!token || !URL.canParse(url)) return login.fail(missingIdentities.github);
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
  return { login: { ...common, jwt: () => environment[variable] ?? '' }, variables: [variable] };
}

function parseJwtKeys(login: Setting, otherKey: string) {
  login.allowKeys(['method', 'mount', 'role', otherKey]);
  const mount = login.get('mount').optional?.asApiPath();
  const role = login.get('role').optional?.asText();
  return { method: 'jwt', mount, role } as const;
}

// Selects how `lockstep run --service` logs in. The identity of the place comes before the user's own token, which has
// more access.
import { accessSync, constants, existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { SelectProxy } from '@lockstep/client/proxy-tunnel';
import { type AgentSettings, directoryDefault, readAgentSettings } from '../config/agent-config.ts';
import { builtInNames } from '@lockstep/service/delivery/file-spec';
import { type LoginMethod, readCredentialFile } from '../login/login-methods.ts';
import { findPodTokenFile } from '../login/pod-token.ts';
import { createSvidLogin } from '../relay/svid-login.ts';
import type { Environment } from './inheritance.ts';
import { missingIdentities, parseLoginOption, type RunLogin } from './login-option.ts';

export type ServiceLogin =
  /** A CI job, a pod, or the login that the user has named. */
  | ({ readonly kind: 'place' } & RunLogin)
  /**
   * The token that the agent wrote. `settings` says which cluster it belongs to, unless the agent's file is unreadable.
   */
  | ({
      readonly kind: 'agent';
      readonly settings: AgentSettings | undefined;
      /** The service's directory. */
      readonly directory: string;
      readonly relayLogin: LoginMethod;
    } & RunLogin)
  /** `missing` says what a job, pod or host lacks for a login. */
  | { readonly kind: 'none'; readonly missing: string | undefined };

export interface ServiceLoginOptions {
  readonly environment: Environment;
  /** For requests to the CI system. */
  readonly selectProxy: SelectProxy;
  /** The agent's configuration. Without it, the agent's token is not used. */
  readonly agentFile: string | undefined;
}

/** @throws {ConfigError} If the agent's configuration is readable, but invalid. */
export function findServiceLogin(service: string, options: ServiceLoginOptions): ServiceLogin {
  const { environment, selectProxy, agentFile } = options;
  const method = findPlaceMethod(environment);
  if (method !== undefined) return { kind: 'place', ...parseLoginOption(method, environment, selectProxy, service) };
  const missing = explainMissingIdentity(environment);
  if (agentFile === undefined) return { kind: 'none', missing };
  const settings = isReadable(agentFile) ? readAgentSettings(agentFile) : undefined;
  const directory = resolve(settings?.directory ?? directoryDefault, service);
  const file = join(directory, builtInNames.token);
  if (isReadable(file)) {
    const relayLogin = createSvidLogin(service, join(directory, builtInNames.socket));
    return {
      kind: 'agent',
      settings,
      directory,
      login: { method: 'token', token: readCredentialFile(file) },
      relayLogin,
    };
  }
  const onHost = `cannot read ${file}; list the service under services in ${agentFile}, add identity: [token] to its definition, run the command as the service's user, and see lockstep agent status`;
  return { kind: 'none', missing: missing ?? (existsSync(agentFile) ? onHost : undefined) };
}

function findPlaceMethod(environment: Environment): string | undefined {
  if (environment['ACTIONS_ID_TOKEN_REQUEST_TOKEN']) return 'github-actions';
  if (environment['LOCKSTEP_ID_TOKEN'] || environment['VAULT_ID_TOKEN']) return 'gitlab';
  return findPodTokenFile() === undefined ? undefined : 'kubernetes';
}

function explainMissingIdentity(environment: Environment): string | undefined {
  if (environment['GITHUB_ACTIONS'] === 'true') return missingIdentities.github;
  if (environment['GITLAB_CI'] === 'true') return missingIdentities.gitlab;
  return environment['KUBERNETES_SERVICE_HOST'] ? missingIdentities.kubernetes : undefined;
}

function isReadable(file: string): boolean {
  try {
    accessSync(file, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

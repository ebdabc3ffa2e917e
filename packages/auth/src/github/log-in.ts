import { trimmedField } from '@lockstep/contract/canonical';
import {
  type Call,
  createRouteFactory,
  type Decision,
  type IssuedLeaseOrToken,
  type Route,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { parseStoredTokenSettings } from '@lockstep/contract/token-settings';
import { limitLogins } from '../roles/limit-logins.ts';
import { findConfig } from './config.ts';
import { type GithubConfig, type GithubFact, githubLoginCodec } from './facts.generated.ts';
import { fetchMember, type Member } from './github-api.ts';
import { listMappedPolicies, selectMappedTeams } from './mappings.ts';
import { limitDirectoryLogin } from '../roles/directory-ttl.ts';

/** Maximum length of a GitHub token. GitHub documents 255 characters; the rest allows for compatible servers. */
const githubTokenLengthMax = 2048;
/** Maximum concurrent and queued logins per mount and node. GitHub refuses more than 100 concurrent requests. */
const loginLimits = { inFlightMax: 32, queuedMax: 256, queueTimeoutMs: 10_000 } as const;

const route = createRouteFactory<GithubFact>();
const token = textField({ description: 'GitHub personal access token', default: '', max: githubTokenLengthMax });
const loginFields = { token: { ...secretField(trimmedField(token)), prompt: 'GitHub personal access token' } };

export const loginRoute: Route<GithubFact> = route.harmless({
  operation: 'write',
  path: 'login',
  summary: 'Log in with a GitHub token',
  fields: loginFields,
  isPublic: true,
  handle: logIn,
});

/** Logs in the owner of a GitHub token, if they are a member of the organization. */
async function logIn(call: Call, fields: { readonly token: string }): Promise<Decision<GithubFact>> {
  if (fields.token === '') throw new LockstepError('invalid-input', 'missing token');
  if (!/^[\x21-\x7e]+$/.test(fields.token))
    throw new LockstepError('invalid-input', 'token must be printable ASCII without spaces');
  const config = requireConfig(call);
  const token = Secret.fromText(fields.token);
  const member = await limitLogins(call, loginLimits, 'GitHub', () => fetchMember(call, config, token));
  return decideLogin(call, config, member, token);
}

/** Repeats the login with the stored GitHub token, so that a user who left the organization or a team cannot renew. */
export async function renewLogin(call: Call, held: IssuedLeaseOrToken): Promise<Decision<GithubFact>> {
  const { token, username, baseUrl } = githubLoginCodec.decode(held.payload);
  const config = requireConfig(call);
  // Otherwise whoever can write the configuration could collect the GitHub tokens of earlier logins.
  if (baseUrl !== config.baseUrl)
    throw new LockstepError('failed-precondition', 'base_url has changed since the login; log in again');
  const member = await limitLogins(call, loginLimits, 'GitHub', () => fetchMember(call, config, token));
  if (member.username !== username)
    throw new LockstepError('failed-precondition', 'the GitHub user was renamed; log in again');
  return decideLogin(call, config, member, token);
}

function requireConfig(call: Call): GithubConfig {
  const config = findConfig(call);
  if (config === undefined)
    throw new LockstepError('failed-precondition', `configuration has not been set; write ${call.mount.path}config`);
  return config;
}

function decideLogin(call: Call, config: GithubConfig, member: Member, token: Secret): Decision<GithubFact> {
  const { username, organization, teams } = member;
  const settings = parseStoredTokenSettings(config.tokenSettings);
  const membership = { organizationId: config.organizationId, teams: selectMappedTeams(call.state, teams) };
  const mapped = listMappedPolicies(call.state, username, membership.teams);
  const warnings = [
    `the organization name has changed to "${organization}"; verify it, and update organization in the configuration`,
  ];
  return {
    reply: organization.toLowerCase() === config.organization.toLowerCase() ? {} : { warnings },
    login: {
      alias: { name: username, metadata: {} },
      groups: teams,
      displayName: username,
      metadata: { org: organization, username },
      ...limitDirectoryLogin(call.mount, {
        ...settings,
        policies: [...new Set([...settings.policies, ...mapped])].sort(),
      }),
      payload: githubLoginCodec.encode({
        token,
        username,
        subject: member.subject,
        baseUrl: config.baseUrl,
        membership,
      }),
    },
  };
}

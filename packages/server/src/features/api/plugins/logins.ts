// A plugin's answer to a login becomes an ordinary `LoginGrant` on the node that received the request.
//
// For the lockout, the node first asks the plugin whom the login is for (`alias-lookahead`), and counts only the SDK's
// error for invalid credentials. Some plugins answer that question by running the login, so a mount whose credentials
// work only once needs `lockout_disable`. A failure counts even if its client has timed out or disconnected. Otherwise
// a client could wait just long enough to see a success.
import {
  buildFailedLoginRecord,
  everyFailureCounts,
  hasFailedLogins,
  isLockedOut,
  lockedOutReason,
} from '@lockstep/auth/lockout/failures';
import { requireCidr } from '@lockstep/contract/cidr';
import type { Call, EncodedDecision, IssuedLeaseOrToken, LoginGrant, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseExactJson } from '@lockstep/contract/json';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import { parsePolicyName } from '@lockstep/contract/policy-name';
import { defaultTokenSettings } from '@lockstep/contract/token-settings';
import type { PluginAuth, PluginError } from '@lockstep/plugin-host/backend';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import { pluginFacts } from '../../../apply/plugins/facts.generated.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import { buildInternalRequest, type InstanceCaller, type InstanceRequest } from './instance-calls.ts';
import { createRefusalError } from './leases.ts';
import { issuedPayloadBytesMax } from './limits.ts';

/** Maximum length of the alias name under which failed logins are counted. */
const lockoutNameLengthMax = 512;

/** What a plugin gets back when its token is renewed. */
interface LoginPayload {
  /** The login's path, relative to the mount. */
  readonly path: string;
  readonly auth: PluginAuth;
}

/** Returns the name under which failures count. Directories ignore extra white space and Unicode forms (RFC 4518). */
export function toLockoutName(auth: PluginAuth | undefined): string | undefined {
  const name = auth?.alias?.name.normalize('NFKC').replaceAll(/\s+/g, ' ').trim();
  return name?.slice(0, lockoutNameLengthMax).toWellFormed() || undefined;
}

/** Throws `denied` if failed logins have locked the user out. `name` is undefined if the plugin names no user. */
export function requireNotLockedOut(call: Call, name: string | undefined): void {
  if (name !== undefined && isLockedOut(call, name))
    throw new LoginFailedError('denied', 'permission denied', lockedOutReason);
}

/** Decides a login that the plugin has accepted. A concurrent failure makes the pipeline call this again. */
export function decideLogin(
  call: Call,
  login: LoginPayload & { readonly name: string | undefined },
  reply: Reply,
): EncodedDecision {
  const { name, path, auth } = login;
  call.noteLogin({
    role: auth.metadata['role'] ?? auth.metadata['role_name'] ?? auth.alias?.name,
    user: auth.alias?.name,
  });
  for (const user of [name, toLockoutName(auth)]) requireNotLockedOut(call, user);
  const resets = name !== undefined && hasFailedLogins(call.state, name) ? [name] : [];
  const completionFacts = resets.map((user) => pluginFacts.encode({ type: 'failuresReset', name: user }));
  return { login: toLoginGrant({ path, auth }), completionFacts, reply };
}

/** Counts a login with wrong credentials toward the user's lockout. */
export function decideFailedLogin(call: Call, name: string, { message }: PluginError): EncodedDecision {
  // Once the user is locked out, the response must not tell a wrong guess from a right one.
  requireNotLockedOut(call, name);
  return {
    facts: [pluginFacts.encode({ type: 'loginFailed', ...buildFailedLoginRecord(call, name) })],
    ignoresConflicts: everyFailureCounts,
    refusal: new LoginFailedError('invalid-input', message, 'the plugin refused the credentials'),
    reply: {},
  };
}

/** Implements `Engine.renew` for an auth plugin. */
export async function renewPluginLogin(
  send: InstanceCaller,
  { mount, from }: Call,
  { payload, issuedMs, incrementSeconds }: IssuedLeaseOrToken & { readonly incrementSeconds: number },
): Promise<EncodedDecision> {
  const { path, auth } = parseExactJson(Buffer.from(payload).toString()) as LoginPayload;
  if (!auth.isRenewable)
    throw new LockstepError('invalid-input', 'the plugin that issued this token does not renew it; log in again');
  const request = {
    ...buildInternalRequest('renew', path),
    ...describeConnection(from),
    auth: { ...auth, issuedMs, incrementSeconds },
  };
  const answer = await send({ kind: 'handle', mount: mount.id, request }, performance.now() + requestDeadlineMs);
  if (answer.kind === 'error') throw createRefusalError('renew the token', answer);
  if (answer.kind !== 'response' || answer.auth === undefined)
    throw new LockstepError('failed-precondition', 'the plugin did not renew the token; log in again');
  return { login: toLoginGrant({ path, auth: answer.auth }), reply: { warnings: answer.warnings } };
}

/** Returns the client's address and certificates. Reading the certificate makes a login inherit its links. */
export function describeConnection(from: Call['from']): Pick<InstanceRequest, 'remoteAddress' | 'peerCertificates'> {
  const chain = from?.certificate === undefined ? undefined : [from.certificate, ...(from.authorities ?? [])];
  return { remoteAddress: from?.address, peerCertificates: chain?.map((der) => Buffer.from(der).toString('base64')) };
}

/** Only these members of the plugin's answer are used. The token store refuses the policy `root`. */
function toLoginGrant(login: LoginPayload): LoginGrant {
  const { auth } = login;
  const payload = Buffer.from(JSON.stringify(login));
  if (payload.length > issuedPayloadBytesMax)
    throw new LockstepError('too-large', `the plugin's login has more than ${issuedPayloadBytesMax} bytes`);
  if (auth.alias?.name === '')
    throw new LockstepError('failed-precondition', 'the plugin returned an alias without a name');
  const named = auth.policies.map((name) => name.trim()).filter((name) => name !== '');
  const policies = named.map((name) => parsePolicyName("the plugin's policies", name));
  if (policies.includes(responseWrappingPolicyName))
    throw new LockstepError('failed-precondition', `cannot assign policy "${responseWrappingPolicyName}"`);
  const { ttlSeconds, maxTtlSeconds, explicitMaxTtlSeconds, periodSeconds, numUses } = auth;
  return {
    alias: auth.alias && { name: auth.alias.name, metadata: auth.alias.metadata },
    groups: auth.groupAliases.map(({ name }) => name).filter((name) => name !== ''),
    displayName: auth.displayName,
    metadata: auth.metadata,
    // As in Vault, the plugin decides whether the login itself must come from a bound address.
    allowsAnyLoginAddress: true,
    isRenewable: auth.isRenewable,
    tokenSettings: {
      ...defaultTokenSettings,
      ttlSeconds,
      maxTtlSeconds,
      explicitMaxTtlSeconds,
      periodSeconds,
      numUses,
      policies,
      boundCidrs: auth.boundCidrs.map((cidr) => requireCidr("the plugin's bound CIDRs", cidr)),
      noDefaultPolicy: auth.hasNoDefaultPolicy,
      kind: auth.tokenType,
    },
    payload,
  };
}

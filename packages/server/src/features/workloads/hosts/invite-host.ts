import type { IdentityFact, StoredHost } from '@lockstep/auth/identity/facts.generated';
import { isUnreported, readHost } from '@lockstep/auth/identity/hosts/records';
import { decodeHostStage, encodeHostStage } from '@lockstep/auth/identity/hosts/stage';
import { shell } from '@lockstep/contract/command-line';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { HostInvitation } from '@lockstep/reports/service-reports';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { requireRoomForWrapping } from '../../../request/quotas/namespace-quotas.ts';
import { getCallScope } from '../../../request/scope.ts';
import { buildWrappingToken } from '../../../request/credentials/wrapping-token.ts';
import { requireUncontained } from '../../access/containment/retire.ts';
import { buildIdentity, issueSecretId, type NewHost, prepareHost } from './create-host.ts';
import { listHostPrincipals } from './read-hosts.ts';
import { buildRemoval, type Removal } from './remove-host.ts';

/** Lifetime of an invitation's wrapping token. */
const invitationTtlSeconds = 900;
/** Time after that in which a host that has just used the token can still send its first report. */
const enrollmentGraceMs = 60_000;

export interface InviteOptions extends NewHost {
  readonly members: HostInvitation['members'];
}

/**
 * Creates a host in the stage `invited`, with its entity and secret ID, and returns the secret ID in a wrapping token.
 * It replaces an unused invitation of the same name and group.
 */
export async function inviteHost(
  runtime: Runtime,
  call: Call,
  options: InviteOptions,
): Promise<Decision<IdentityFact>> {
  const { group, name, members } = options;
  const scope = getCallScope(call);
  const before = readHost(call.state, name);
  if (before !== undefined) requireUnusedInvitation(runtime, call, before, group);
  const removal: Removal = before === undefined ? { facts: [], parentFacts: [] } : buildRemoval(runtime, call, before);
  requireRoomForWrapping(runtime, scope);

  const { mount, entry } = await prepareHost(runtime, call, options);
  const identityFacts = buildIdentity(call, removal.facts, entry);
  const { credentials, secretId, facts: groupFacts } = await issueSecretId(mount, options);

  const terms = { path: `sys/hosts/groups/${group}/invite`, ttlSeconds: invitationTtlSeconds, isPublic: false };
  const wrapping = buildWrappingToken(
    runtime,
    { call, scope, caller: call.caller, token: undefined },
    { data: credentials },
    terms,
  );
  const tokenExpiresMs = call.now + 1_000 * invitationTtlSeconds;
  const invitation: HostInvitation = {
    name,
    group,
    wrapping_token: wrapping.wrapped.token,
    expire_time: new Date(tokenExpiresMs).toISOString(),
    members,
  };

  const stage = encodeHostStage({ kind: 'invited', expiresMs: tokenExpiresMs + enrollmentGraceMs });
  const host: StoredHost = { ...entry, ...secretId, ...stage, nextReportMs: 0 };
  return {
    facts: [...removal.facts, ...identityFacts, { type: 'hostStored', ...host }],
    parentFacts: [...removal.parentFacts, ...groupFacts, ...wrapping.facts],
    reply: { data: invitation },
    isSecret: true,
  };
}

/**
 * An invitation replaces only one of the same group with which nobody has logged in. Whoever has logged in may be a
 * thief, and the operator needs the host's record to contain them.
 */
function requireUnusedInvitation(runtime: Runtime, call: Call, before: StoredHost, group: string): void {
  const { name } = before;
  // The further errors describe the host, which may be another team's.
  const capabilities = call.caller?.listCapabilities?.(`sys/hosts/groups/${before.group}/remove`) ?? [];
  if (before.group !== group && !capabilities.some((one) => one === 'update' || one === 'root'))
    throw new LockstepError('failed-precondition', `the host name "${name}" is taken; choose another name`);
  requireUncontained(runtime, `host "${name}"`, listHostPrincipals(runtime, getCallScope(call), before));
  if (isUnreported(call.state, before))
    throw new LockstepError(
      'failed-precondition',
      `someone has logged in with the invitation of host "${name}"; if it was not your host, run ${shell`lockstep contain host:${name}`}, and otherwise ${shell`lockstep host remove ${name}`}`,
    );
  if (decodeHostStage(before).kind !== 'invited' || before.group !== group)
    throw new LockstepError(
      'failed-precondition',
      `host "${name}" already belongs to the group "${before.group}"; choose another name, or first run ${shell`lockstep host remove ${name}`}`,
    );
}

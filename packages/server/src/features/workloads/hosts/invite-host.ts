import type { IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { isUnreported, readHost } from '@lockstep/auth/identity/hosts/records';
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
import { buildRemoval } from './remove-host.ts';

/** Lifetime of an invitation's wrapping token. */
const invitationTtlSeconds = 900;
/** Time after that in which a host that has just used the token can still send its first report. */
const enrollmentGraceMs = 60_000;

export interface InviteOptions extends NewHost {
  readonly members: HostInvitation['members'];
}

/**
 * Creates a host with its entity and secret ID, and wraps the secret ID.
 * It replaces an invitation that is still pending.
 */
export async function inviteHost(
  runtime: Runtime,
  call: Call,
  options: InviteOptions,
): Promise<Decision<IdentityFact>> {
  const { group, name } = options;
  const scope = getCallScope(call);
  const replaced = buildReplacement(runtime, call, options);
  requireRoomForWrapping(runtime, scope);
  const { mount, entry } = await prepareHost(runtime, call, options);
  const identityFacts = buildIdentity(call, replaced.facts, entry);
  const { credentials, secretId, facts } = await issueSecretId(mount, options);
  const terms = { path: `sys/hosts/groups/${group}/invite`, ttlSeconds: invitationTtlSeconds, isPublic: false };
  const wrapping = buildWrappingToken(
    runtime,
    { call, scope, caller: call.caller, token: undefined },
    { data: credentials },
    terms,
  );
  const expiresMs = call.now + 1_000 * invitationTtlSeconds;
  const times = { expiresMs: expiresMs + enrollmentGraceMs, contactMs: 0, nextReportMs: 0, nextEnrollmentMs: 0 };
  const data: HostInvitation = {
    name,
    group,
    wrapping_token: wrapping.wrapped.token,
    expire_time: new Date(expiresMs).toISOString(),
    members: options.members,
  };
  return {
    facts: [
      ...replaced.facts,
      ...identityFacts,
      { type: 'hostStored', ...entry, ...secretId, ...times, machineId: '' },
    ],
    parentFacts: [...replaced.parentFacts, ...facts, ...wrapping.facts],
    reply: { data },
    isSecret: true,
  };
}

function buildReplacement(
  runtime: Runtime,
  call: Call,
  { group, name }: InviteOptions,
): ReturnType<typeof buildRemoval> {
  const before = readHost(call.state, name);
  if (before === undefined) return { facts: [], parentFacts: [] };
  requireUncontained(runtime, `host "${name}"`, listHostPrincipals(runtime, getCallScope(call), before));
  if (isUnreported(call.state, before))
    throw new LockstepError(
      'failed-precondition',
      `someone has logged in with the invitation of host "${name}"; if it was not your host, run ${shell`lockstep contain host:${name}`}, and otherwise ${shell`lockstep host remove ${name}`}`,
    );
  if (before.expiresMs > 0 && before.group === group) return buildRemoval(runtime, call, before);
  throw new LockstepError(
    'failed-precondition',
    `host "${name}" already belongs to the group "${before.group}"; choose another name, or first run ${shell`lockstep host remove ${name}`}`,
  );
}

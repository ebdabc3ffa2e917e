// A machine becomes a host without an invitation. `../feature.ts` has the rules.
//
//     POST /v1/sys/hosts/groups/web/enroll
//     {"login": {"jwt": "eyJ…"}}
//
//     {"data": {"name": "i-0a1b2c", "group": "web", "role_id": "…", "secret_id": "…"}}
//
// The request needs no token. The response is what an invitation unwraps to, so all later requests are those of any
// host. The agent's side is `agent/daemon/self-enrollment.ts`.
import type { EnrollmentRule, IdentityFact, StoredHost } from '@lockstep/auth/identity/facts.generated';
import {
  countGroupHosts,
  groupHostCountKey,
  readEnrollmentRule,
  readHost,
} from '@lockstep/auth/identity/hosts/records';
import { decodeHostStage, encodeHostStage } from '@lockstep/auth/identity/hosts/stage';
import { shell } from '@lockstep/contract/command-line';
import type { Call, Decision, Expectation } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { getEnrollmentRulePath } from '@lockstep/service/names';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../../request/scope.ts';
import { requireUncontained } from '../../../access/containment/retire.ts';
import { buildIdentity, issueSecretId, prepareHost } from '../create-host.ts';
import type { OpenGroup } from '../group-requests.ts';
import { enrollmentRate } from '../limits.ts';
import { isHostDisabled, listHostPrincipals, readHostState } from '../read-hosts.ts';
import { buildRemoval, type Removal } from '../remove-host.ts';
import { requireUnbarred } from './barred-hosts.ts';
import { type VerifiedMachine, verifyMachine } from './verify-machine.ts';

/**
 * Creates the host of a machine that its group's rule accepts, and returns the host's AppRole login. A machine that
 * already is a host keeps its entity. Its earlier secret ID ends, with everything that derives from it.
 */
export async function enrollMachine(
  runtime: Runtime,
  call: Call,
  { group, login }: { readonly group: string; readonly login: JsonObject },
  openGroup: OpenGroup,
): Promise<Decision<IdentityFact>> {
  const rule = readEnrollmentRule(call.state, group);
  if (rule === undefined)
    throw new LockstepError(
      'failed-precondition',
      `host group "${group}" has no enrollment rule; an administrator can write ${getEnrollmentRulePath(group)}`,
    );
  const machine = await verifyMachine(runtime, call, rule, login);
  const { name, id: machineId, caller } = machine;
  call.noteLogin({ role: rule.role, user: name });

  // Check that the machine may have the name. Only a new host counts toward the rule's limit.
  requireUnbarred(runtime, call, { group, name });
  const before = readHost(call.state, name);
  if (before !== undefined) requireReplaceable(runtime, call, before, { ...machine, group });
  const expects = before === undefined ? [requireRoom(call, rule, name)] : [];
  const nextEnrollmentMs = chargeEnrollment(call, name, before?.nextEnrollmentMs ?? call.now);

  // The request has no token, so the group's objects and the secret ID are written as the machine's login.
  const machineCall = { ...call, caller };
  const newHost = { group, name, requests: openGroup(machineCall, group) };
  const { mount, entry } = await prepareHost(runtime, machineCall, newHost);
  const removal: Removal = before === undefined ? { facts: [], parentFacts: [] } : buildRemoval(runtime, call, before);

  // A returning host keeps its entity and alias, unless the AppRole mount, to which the alias belongs, was replaced.
  const keepsIdentity = before?.mountAccessor === mount.accessor;
  const entityId = keepsIdentity ? before.entityId : entry.entityId;
  const identityFacts: readonly IdentityFact[] = keepsIdentity
    ? [{ type: 'hostRemoved', name }]
    : [...removal.facts, ...buildIdentity(call, removal.facts, entry)];

  const { credentials, secretId, facts: groupFacts } = await issueSecretId(mount, newHost);
  const stage = encodeHostStage({ kind: 'self-enrolled', contactMs: call.now, machineId, nextEnrollmentMs });
  const host: StoredHost = { ...entry, ...secretId, ...stage, entityId, nextReportMs: 0 };
  return {
    facts: [...identityFacts, { type: 'hostStored', ...host }],
    parentFacts: [...removal.parentFacts, ...groupFacts],
    expects,
    reply: { data: credentials },
    isSecret: true,
  };
}

/** A name belongs to the machine that has it, and an enrollment undoes no decision of an administrator. */
function requireReplaceable(
  runtime: Runtime,
  call: Call,
  before: StoredHost,
  { name, id, group }: VerifiedMachine & { readonly group: string },
): void {
  const stage = decodeHostStage(before);
  const isSameMachine = stage.kind === 'self-enrolled' && stage.machineId === id;
  if (!isSameMachine || before.group !== group)
    throw new LockstepError(
      'failed-precondition',
      `the name "${name}" belongs to a host of another group, another login or an invitation; ` +
        `to free it, an administrator can run ${shell`lockstep host remove ${name}`}, and then ${shell`lockstep host allow ${name}`}`,
    );

  const scope = getCallScope(call);
  if (readHostState(runtime, scope, before) === 'contained') {
    const linked = before.links.map((link) => link.principal);
    requireUncontained(runtime, `host "${name}"`, [...listHostPrincipals(runtime, scope, before), ...linked]);
  }
  if (isHostDisabled(call.state, before))
    throw new LockstepError(
      'failed-precondition',
      `the entity of host "${name}" is disabled; an administrator can enable it`,
    );
}

/** Returns the precondition that keeps concurrent enrollments within the rule's limit. */
function requireRoom(call: Call, { group, hostsMax }: EnrollmentRule, name: string): Expectation {
  if (countGroupHosts(ignoreConflicts(call.state, 'the bound is a stated expectation'), group) >= hostsMax)
    throw new LockstepError(
      'failed-precondition',
      `host group "${group}" has its max_hosts of ${hostsMax}, so host "${name}" cannot enroll; ` +
        `an administrator can raise that, or shorten remove_after, in ${getEnrollmentRulePath(group)}`,
    );
  return { kind: 'below', key: groupHostCountKey(group), limit: hostsMax };
}

/**
 * Counts an enrollment toward `enrollmentRate`, and returns the host's new `nextEnrollmentMs`.
 *
 * @param storedMs - Its value before this enrollment, or the current time for a new host.
 */
function chargeEnrollment({ now }: Call, name: string, storedMs: number): number {
  const { intervalMs, burst } = enrollmentRate;
  const nextMs = Math.max(now, storedMs) + intervalMs;
  if (nextMs - now > burst * intervalMs)
    throw new LockstepError(
      'rate-limited',
      `host "${name}" has enrolled too often, and may do so once in ${intervalMs / 60_000} minutes; ` +
        'check whether several machines have this name',
    );
  return nextMs;
}

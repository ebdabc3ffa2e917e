import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { requireTtlOutsideStep } from '@lockstep/contract/clock-step';
import type { LeaderClusterView } from '@lockstep/core/members/members-view';
import { type MembershipChangeRules, planMembershipChange } from '@lockstep/core/members/plan-change';
import { computeKeyPin } from '@lockstep/core/peers/peer-pin';
import { findMemberById } from '@lockstep/core/raft/member-list';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { readClusterCa, readInvite } from '@lockstep/engine-system/cluster-state';
import { inviteStorageKey, invitePrefix } from '@lockstep/engine-system/keys';
import type { ClusterCa, StoredInvite, SystemFact } from '@lockstep/engine-system/facts.generated';
import { encodeJoinToken, deriveJoinKey } from './join-token.ts';
import { storedInvitesMax, unusedInvitesMax, joinTokenAddressesMax, joinSecretBytes } from './limits.ts';
import { buildMembershipChangeReply } from './member-replies.ts';
import { generateNodeId } from './node-id.ts';

export interface InviteDependencies {
  readonly clusterId: string;
  readonly view: LeaderClusterView;
  readonly rules: MembershipChangeRules;
  /** Loads the cluster CA that was created at bootstrap, or generates a new CA if there is none. */
  readonly loadOrGenerateCa: (call: Call) => Promise<ClusterCa>;
}

export interface InviteFields {
  readonly ttl: number;
  readonly note: string;
  readonly non_voter: boolean;
  readonly dry_run: boolean;
}

/** Creates a single-use join token. The token is returned once and never stored. */
export async function createInvitation(
  call: Call,
  deps: InviteDependencies,
  fields: InviteFields,
): Promise<Decision<SystemFact>> {
  requireTtlOutsideStep(call, fields.ttl);
  const addresses = listJoinAddresses(deps);
  const invites = await readInvitesAndCheckLimit(call);
  if (fields.dry_run) return { reply: { data: { dry_run: true, ...planInvitation(deps, fields) } } };
  const secret = new Secret(Buffer.from(call.random(joinSecretBytes)));
  const invitation = {
    id: call.random(8).toString('hex'),
    key: deriveJoinKey(secret),
    note: fields.note,
    isVoter: !fields.non_voter,
    createdMs: call.now,
    expiresMs: call.now + fields.ttl * 1000,
  };
  const { pin, ...recorded } = await buildInviteFacts(call, deps, { invitation, invites });
  const token = encodeJoinToken({
    clusterId: deps.clusterId,
    pin,
    inviteId: invitation.id,
    secret,
    addresses,
    expiresMs: invitation.expiresMs,
  });
  return {
    ...recorded,
    reply: { data: { token, ...buildInviteReply({ ...invitation, use: undefined }), addresses: [...addresses] } },
    isSecret: true,
  };
}

/** Returns all stored invitations. Throws `failed-precondition` if the limit of unused invitations is reached. */
export async function readInvitesAndCheckLimit(call: Call): Promise<readonly StoredInvite[]> {
  const invites = await readInvites(call);
  if (invites.filter((invitation) => isUsable(invitation, call.now)).length >= unusedInvitesMax)
    throw new LockstepError(
      'failed-precondition',
      `there are already ${unusedInvitesMax} unused invitations: revoke some, or let them expire`,
    );
  return invites;
}

/**
 * Builds the facts that store an invitation. The first invitation also stores the cluster CA.
 * Also returns the hash of the CA's public key.
 */
export async function buildInviteFacts(
  call: Call,
  deps: Pick<InviteDependencies, 'loadOrGenerateCa'>,
  {
    invitation,
    invites,
  }: { readonly invitation: Omit<StoredInvite, 'use'>; readonly invites: readonly StoredInvite[] },
): Promise<{ readonly facts: readonly SystemFact[]; readonly pin: string }> {
  // `readInvites` ignores conflicts, but this invitation must not overwrite a concurrent use of the same one.
  call.state.version(inviteStorageKey(invitation.id));
  const storedCa = readClusterCa(call.state);
  const ca = storedCa ?? (await deps.loadOrGenerateCa(call));
  return {
    facts: [
      ...(storedCa === undefined ? [{ type: 'clusterCaCreated' as const, ...ca }] : []),
      ...buildPruneFacts(selectInvitesToPrune(invites, call.now)),
      { type: 'inviteCreated', ...invitation },
    ],
    pin: computeKeyPin(ca.certificate),
  };
}

/** Returns the ids of used or expired invitations to delete so that a new one fits. The earliest to expire go first. */
export function selectInvitesToPrune(invites: readonly StoredInvite[], nowMs: number): readonly string[] {
  const surplus = Math.max(0, invites.length + 1 - storedInvitesMax);
  return invites
    .filter((invitation) => !isUsable(invitation, nowMs))
    .toSorted((a, b) => a.expiresMs - b.expiresMs)
    .slice(0, surplus)
    .map(({ id }) => id);
}

function buildPruneFacts(ids: readonly string[]): readonly SystemFact[] {
  return ids.length === 0 ? [] : [{ type: 'invitesDeleted', ids }];
}

function isUsable({ use, expiresMs }: StoredInvite, nowMs: number): boolean {
  return use === undefined && expiresMs > nowMs;
}

export async function readInvites(call: Call): Promise<readonly StoredInvite[]> {
  const keys = await call.state.keys({ prefix: invitePrefix, limit: 2 * storedInvitesMax });
  const state = ignoreConflicts(call.state, 'nodes that join concurrently use and prune other invitations');
  return keys.flatMap((key) => readInvite(state, key.slice(invitePrefix.length)) ?? []);
}

export function buildInviteReply({
  id,
  note,
  isVoter,
  createdMs,
  expiresMs,
  use,
}: Omit<StoredInvite, 'key'>): JsonObject {
  return {
    id,
    note,
    non_voter: !isVoter,
    created_at: new Date(createdMs).toISOString(),
    expires_at: new Date(expiresMs).toISOString(),
    used_by: use === undefined ? '' : String(use.node),
  };
}

/** Lists the members' HTTPS addresses for a join token, reachable members first. */
function listJoinAddresses({ view, rules }: InviteDependencies): readonly string[] {
  const silentMs = (node: number): number => view.health.find((health) => health.node === node)?.silentMs ?? Infinity;
  const addresses = listMemberIds(view.membership)
    .toSorted((a, b) => Number(silentMs(a) > rules.silentMsMax) - Number(silentMs(b) > rules.silentMsMax))
    .flatMap((node) => findMemberById(view.membership, node)?.apiAddress ?? [])
    .filter((address) => address.startsWith('https://'));
  if (addresses.length === 0)
    throw new LockstepError(
      'failed-precondition',
      'no member has an HTTP listener with TLS that a new node could join through',
    );
  return addresses.slice(0, joinTokenAddressesMax);
}

/** Describes how a new node would affect the quorum, both right after it joins and once it has caught up. */
function planInvitation({ view, rules }: InviteDependencies, fields: InviteFields): JsonObject {
  const node = generateNodeId();
  const plan = planMembershipChange(view, { steps: [{ kind: 'add-learner', node }], members: [] }, rules);
  const voters = plan.before.voters.length + (fields.non_voter ? 0 : 1);
  const quorum = Math.floor(voters / 2) + 1;
  return {
    ...buildMembershipChangeReply(plan),
    quorum_after_promotion: { voters, quorum, failures_tolerated: voters - quorum },
  };
}

import type { Call, Decision, Expect } from '@lockstep/contract/engine';
import { unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import type { MembersView } from '@lockstep/core/members/members-view';
import { type ChangeRules, planChange } from '@lockstep/core/members/plan-change';
import { pinOf } from '@lockstep/core/peers/peer-pin';
import { memberOf } from '@lockstep/core/raft/roster';
import { membersOf } from '@lockstep/core/raft/membership';
import { readAuthority } from '@lockstep/engine-system/cluster-state';
import { authorityKey, inviteKey, invitePrefix } from '@lockstep/engine-system/keys';
import {
  type ClusterCa,
  type StoredInvite,
  storedInviteCodec,
  type SystemFact,
} from '@lockstep/engine-system/facts.generated';
import { encodeJoinToken, joinKey } from './join-token.ts';
import { invitesKept, invitesMax, joinAddressesMax, joinSecretBytes } from './limits.ts';
import { planReply } from './member-replies.ts';
import { newNodeId } from './node-id.ts';

export interface InviteParts {
  readonly clusterId: string;
  readonly view: MembersView;
  readonly rules: ChangeRules;
  /** Loads the cluster CA that was created at bootstrap, or generates one. */
  readonly newAuthority: (call: Call) => Promise<ClusterCa>;
}

export interface InviteFields {
  readonly ttl: number;
  readonly note: string;
  readonly non_voter: boolean;
  readonly dry_run: boolean;
}

/** Creates a single-use join token. The token is returned once and never stored. */
export async function invite(call: Call, parts: InviteParts, fields: InviteFields): Promise<Decision<SystemFact>> {
  const addresses = doorAddresses(parts);
  const invites = await invitesWithRoom(call);
  if (fields.dry_run) return { reply: { data: { dry_run: true, ...plannedFor(parts, fields) } } };
  const secret = new Secret(Buffer.from(call.random(joinSecretBytes)));
  const made = {
    id: call.random(8).toString('hex'),
    key: joinKey(secret),
    note: fields.note,
    isVoter: !fields.non_voter,
    createdMs: call.now,
    expiresMs: call.now + fields.ttl * 1000,
  };
  const { pin, ...recorded } = await recordInvite(call, parts, { made, invites });
  const token = encodeJoinToken({
    clusterId: parts.clusterId,
    pin,
    inviteId: made.id,
    secret,
    addresses,
    expiresMs: made.expiresMs,
  });
  return {
    ...recorded,
    reply: { data: { token, ...inviteReply({ ...made, use: undefined }), addresses: [...addresses] } },
    isSecret: true,
  };
}

/** Returns all stored invitations. Throws `failed-precondition` if the limit of unused invitations is reached. */
export async function invitesWithRoom(call: Call): Promise<readonly StoredInvite[]> {
  const invites = await readInvites(call);
  if (invites.filter((made) => isOpen(made, call.now)).length >= invitesMax)
    throw new LockstepError(
      'failed-precondition',
      `there are already ${invitesMax} unused invitations: revoke some, or let them expire`,
    );
  return invites;
}

/**
 * Returns the facts and expectations that store an invitation, and the cluster CA's public key pin. The first
 * invitation also stores the CA.
 */
export async function recordInvite(
  call: Call,
  parts: Pick<InviteParts, 'newAuthority'>,
  { made, invites }: { readonly made: Omit<StoredInvite, 'use'>; readonly invites: readonly StoredInvite[] },
): Promise<{ readonly facts: readonly SystemFact[]; readonly expects: readonly Expect[]; readonly pin: string }> {
  const known = readAuthority(call.state);
  const authority = known ?? (await parts.newAuthority(call));
  return {
    facts: [
      ...(known === undefined ? [{ type: 'clusterCaCreated' as const, ...authority }] : []),
      ...forgetting(invitesToForget(invites, call.now)),
      { type: 'inviteCreated', ...made },
    ],
    // Concurrent invitations must not create two CAs.
    expects: [unchanged(call.state, authorityKey), unchanged(call.state, inviteKey(made.id))],
    pin: pinOf(authority.certificate),
  };
}

/** Returns the ids of used or expired invitations to delete, earliest expiry first, to make room for one more. */
export function invitesToForget(invites: readonly StoredInvite[], nowMs: number): readonly string[] {
  const surplus = Math.max(0, invites.length + 1 - invitesKept);
  return invites
    .filter((made) => !isOpen(made, nowMs))
    .toSorted((a, b) => a.expiresMs - b.expiresMs)
    .slice(0, surplus)
    .map(({ id }) => id);
}

function forgetting(ids: readonly string[]): readonly SystemFact[] {
  return ids.length === 0 ? [] : [{ type: 'invitesDeleted', ids }];
}

function isOpen({ use, expiresMs }: StoredInvite, nowMs: number): boolean {
  return use === undefined && expiresMs > nowMs;
}

export async function readInvites(call: Call): Promise<readonly StoredInvite[]> {
  const keys = await call.state.keys({ prefix: invitePrefix, limit: 2 * invitesKept });
  return keys.flatMap((key) => {
    const stored = call.state.get(key);
    return stored === undefined ? [] : [storedInviteCodec.decode(stored)];
  });
}

export function inviteReply({ id, note, isVoter, createdMs, expiresMs, use }: Omit<StoredInvite, 'key'>): JsonObject {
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
function doorAddresses({ view, rules }: InviteParts): readonly string[] {
  const silentMs = (node: number): number => view.health.find((health) => health.node === node)?.silentMs ?? Infinity;
  const doors = membersOf(view.membership)
    .toSorted((a, b) => Number(silentMs(a) > rules.silentMsMax) - Number(silentMs(b) > rules.silentMsMax))
    .flatMap((node) => memberOf(view.membership, node)?.apiAddress ?? [])
    .filter((address) => address.startsWith('https://'));
  if (doors.length === 0)
    throw new LockstepError(
      'failed-precondition',
      'no member has an HTTP listener with TLS that a new node could join through',
    );
  return doors.slice(0, joinAddressesMax);
}

/** Describes the quorum after a new node joins as a learner, and after it has caught up. */
function plannedFor({ view, rules }: InviteParts, fields: InviteFields): JsonObject {
  const node = newNodeId();
  const plan = planChange(view, { steps: [{ kind: 'add-learner', node }], members: [] }, rules);
  const voters = plan.before.voters.length + (fields.non_voter ? 0 : 1);
  const quorum = Math.floor(voters / 2) + 1;
  return {
    ...planReply(plan),
    once_caught_up: { voters, quorum, failures_tolerated: voters - quorum },
  };
}

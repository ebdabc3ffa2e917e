// An invitation ends with the token that created it. See "Joining the cluster" in SECURITY.md.
import { getTokenLineage } from '@lockstep/auth/token/lookup';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import type { StoredInvite } from '@lockstep/engine-system/facts.generated';
import { inviteStorageKey } from '@lockstep/engine-system/keys';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findValidTokenById, resolvePermissions } from '../../../request/authorize/authenticate.ts';
import type { TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { rootScope } from '../../../request/scope.ts';
import { autoJoinInviteTtlMs } from './limits.ts';

/** The token that creates an invitation. */
export interface InviteAuthor {
  readonly tokenId: string;
  /** When the token or one of its ancestors expires, in milliseconds since the Unix epoch. Infinity if none does. */
  readonly expiresMs: number;
}

/** Returns the caller as an author. Throws `failed-precondition` if its token has no record, or may be used up. */
export function requireInviteAuthor(runtime: TokenVerifier, call: Call): InviteAuthor {
  const token = findValidTokenById(runtime, call.caller?.tokenId ?? '', call.now);
  if (token?.numUses !== 0)
    throw new LockstepError(
      'failed-precondition',
      "an invitation ends with its author's token; use a service token without a use limit",
    );
  const lineage = getTokenLineage(runtime.state(clusterMounts.token), token);
  return { tokenId: token.id, expiresMs: Math.min(...lineage.map(({ expiresMs }) => expiresMs || Infinity)) };
}

/**
 * Returns the value of `StoredInvite.note` for an operator's invitation, which ends in the ID of the author's token.
 */
export function formatStoredNote(inviteId: string, note: string, author: InviteAuthor): string {
  return note + formatAuthorLabel(inviteId) + author.tokenId;
}

/** Reverses `formatStoredNote`. The invitations of auto-join and of 0.1.0-rc.2 have no author. */
export function parseStoredNote(invite: Pick<StoredInvite, 'id' | 'note'>): {
  readonly note: string;
  readonly authorTokenId?: string;
} {
  const label = formatAuthorLabel(invite.id);
  const at = invite.note.lastIndexOf(label);
  if (at === -1) return { note: invite.note };
  return { note: invite.note.slice(0, at), authorTokenId: invite.note.slice(at + label.length) };
}

/** 0.1.0-rc.2 stores any note. Its caller cannot forge this label, because the invitation's ID is random. */
function formatAuthorLabel(inviteId: string): string {
  return `\nauthor of ${inviteId}: `;
}

/** Returns when an invitation expires. One without an author lasts no longer than auto-join needs. */
export function getInviteExpiryMs(invite: StoredInvite): number {
  if (parseStoredNote(invite).authorTokenId !== undefined) return invite.expiresMs;
  return Math.min(invite.expiresMs, invite.createdMs + autoJoinInviteTtlMs);
}

/** Returns why an invitation no longer admits a node at `call.now`, or undefined if it is valid. */
export function findInviteEnd(
  runtime: TokenVerifier,
  call: Pick<Call, 'state' | 'cluster' | 'now'>,
  invite: StoredInvite,
): string | undefined {
  const expiresMs = getInviteExpiryMs(invite);
  if (expiresMs <= call.now) return `the invitation expired at ${new Date(expiresMs).toISOString()}`;
  if (wasWrittenBeforeRollback(call, inviteStorageKey(invite.id)))
    return 'the invitation predates a restore or recovery';
  const { authorTokenId } = parseStoredNote(invite);
  if (authorTokenId !== undefined && !mayStillInvite(runtime, authorTokenId, call.now))
    return "the invitation has ended with its author's token or permission";
  return undefined;
}

function mayStillInvite(runtime: TokenVerifier, tokenId: string, nowMs: number): boolean {
  const token = findValidTokenById(runtime, tokenId, nowMs);
  const acl = token && resolvePermissions(runtime, token, rootScope)?.acl;
  if (acl === undefined) return false;
  const path = 'sys/cluster/invite';
  return acl.allowsSudo(path) && acl.capabilities(path).some((one) => one === 'update' || one === 'root');
}

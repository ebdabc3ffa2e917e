import type { Call, Decision } from '@lockstep/contract/engine';
import { buildDeletion } from '@lockstep/contract/read-set';
import type { DatabaseFact } from '../facts.generated.ts';
import { deletedConnectionStoragePrefix } from '../keys.ts';
import { findConnection } from './find-connection.ts';

/** Time that a deleted connection is retained beyond the maximum lease TTL, for retries of failed revocations. */
const deletedConnectionExtraRetentionMs = 7 * 24 * 3_600_000;

/**
 * Deletes a connection. Its settings are retained until its last lease is revoked, so that no account is left behind.
 */
export function deleteConnection(call: Call, { name }: { readonly name: string }): Decision<DatabaseFact> {
  if (findConnection(call.state, name) === undefined) return { reply: {} };
  const retainUntilMs = call.now + call.mount.maxLeaseTtlSeconds * 1_000 + deletedConnectionExtraRetentionMs;
  return buildDeletion([{ type: 'connectionDeleted', name, retainUntilMs }]);
}

/** Discards a deleted connection whose lease count never reached zero, for example after a forced revocation. */
export function expireDeletedConnection(call: Call, name: string): Decision<DatabaseFact> {
  const value = call.state.get(deletedConnectionStoragePrefix + name);
  if (value === undefined) return { reply: {} };
  // After a gap, the leases may have expired only now, and their revocations need the connection.
  const retainUntilMs = call.cluster.time().stableMs < call.now ? call.now + deletedConnectionExtraRetentionMs : 0;
  return { facts: [{ type: 'connectionDeleted', name, retainUntilMs }], reply: {} };
}

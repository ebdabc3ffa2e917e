import { LockstepError } from '@lockstep/contract/errors';
import type { DoorReply, DoorRequest } from '../../request/door.ts';
import { archived, unarchived } from '@lockstep/storage/snapshot-archive/archive';
import { requireCapability, type AuthContext } from '../../request/require-capability.ts';
import type { Log } from '../../telemetry/log.ts';
import type { Restorer } from './restore/restore-snapshot.ts';
import type { SnapshotSaver } from './save-snapshot.ts';

interface SnapshotContext extends AuthContext {
  readonly saver: SnapshotSaver;
  readonly restorer: Restorer;
  readonly log: Log;
}

/**
 * Handles `sys/storage/raft/snapshot` by streaming an encrypted snapshot of the current state. Works on any unsealed
 * node.
 */
export async function save(node: SnapshotContext, request: DoorRequest): Promise<DoorReply> {
  // The capability check also waits until the local state includes every acknowledged write.
  await requireCapability(node, request, ['read', 'sudo']);
  const { saved, close, ...file } = await node.saver.save();
  const { bytes, chunks } = archived(file);
  node.log.info('snapshot-saved', { index: saved.index, bytes });
  const fileName = `lockstep-${saved.clusterId.slice(0, 8)}-${saved.index}.snapshot`;
  return {
    kind: 'stream',
    requestId: request.requestId,
    contentType: 'application/gzip',
    fileName,
    bytes,
    chunks,
    close,
  };
}

/** Replaces the cluster's state with an uploaded snapshot. Runs only on the leader. */
export async function restore(node: SnapshotContext, request: DoorRequest): Promise<DoorReply> {
  return await replaceState(node, request, false);
}

/** Restores an uploaded snapshot even if it belongs to another cluster. */
export async function restoreByForce(node: SnapshotContext, request: DoorRequest): Promise<DoorReply> {
  return await replaceState(node, request, true);
}

async function replaceState(node: SnapshotContext, request: DoorRequest, force: boolean): Promise<DoorReply> {
  await requireCapability(node, request, ['update', 'sudo']);
  const { body, requestId, signal } = request;
  if (body === undefined)
    throw new LockstepError('invalid-input', 'send the snapshot as the HTTP request body, or stream it with RestoreSnapshot');
  const leader = node.restorer.leaderElsewhere();
  if (request.door === 'http' && leader !== undefined) return redirect(request, leader);
  const verifiedId = request.headerValues?.('x-lockstep-verified-snapshot')[0];
  const { index, saved, isSealed } = await node.restorer.restore({ data: unarchived(body), force, verifiedId, signal });
  node.log.info('restore-ordered', { index, snapshot: saved.index, force });
  return {
    kind: 'reply',
    requestId,
    reply: { data: { index, snapshot_index: saved.index, cluster_id: saved.clusterId, sealed: isSealed } },
  };
}

/** Redirects to the leader like a Vault standby. Vault clients then upload the file again. */
function redirect({ path, requestId }: DoorRequest, leader: string): DoorReply {
  const errors = [`this node is not the leader; send the restore to ${leader}`];
  const raw = { contentType: 'application/json', body: Buffer.from(JSON.stringify({ errors })) };
  const http = { status: 307, headers: { Location: `${leader}/v1/${path}` } };
  return { kind: 'reply', requestId, reply: { raw, http } };
}

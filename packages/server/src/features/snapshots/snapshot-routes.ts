import { LockstepError } from '@lockstep/contract/errors';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import { createSnapshotArchive, extractSnapshotArchive } from '@lockstep/storage/snapshot-archive/archive';
import { requireCapability, type AuthContext } from '../../request/require-capability.ts';
import type { Logger } from '../../telemetry/log.ts';
import type { SnapshotRestorer } from './restore/restore-snapshot.ts';
import type { SnapshotSaver } from './save-snapshot.ts';

interface SnapshotContext extends AuthContext {
  readonly saver: SnapshotSaver;
  readonly restorer: SnapshotRestorer;
  readonly log: Logger;
}

/**
 * Handles `sys/storage/raft/snapshot` by streaming an encrypted snapshot of the current state. Works on any unsealed
 * node.
 */
export async function handleSnapshotSave(node: SnapshotContext, request: ApiRequest): Promise<ApiResponse> {
  // This check also waits until the local state, and therefore the snapshot, includes every acknowledged write.
  await requireCapability(node, request, ['read', 'sudo']);
  const { saved, close, ...file } = await node.saver.save();
  const { bytes, chunks } = createSnapshotArchive(file);
  node.log.named('storage').info('snapshot-saved', { index: saved.index, bytes });
  const fileName = `lockstep-${saved.clusterId.slice(0, 8)}-${saved.index}.snapshot`;
  return {
    kind: 'stream',
    requestId: request.requestId,
    contentType: 'application/gzip',
    file: { name: fileName, bytes },
    chunks,
    close,
  };
}

/** Replaces the cluster's state with an uploaded snapshot. Runs only on the leader. */
export async function handleSnapshotRestore(node: SnapshotContext, request: ApiRequest): Promise<ApiResponse> {
  return await replaceState(node, request, false);
}

/** Restores an uploaded snapshot even if it belongs to another cluster. */
export async function handleForcedSnapshotRestore(node: SnapshotContext, request: ApiRequest): Promise<ApiResponse> {
  return await replaceState(node, request, true);
}

async function replaceState(node: SnapshotContext, request: ApiRequest, force: boolean): Promise<ApiResponse> {
  await requireCapability(node, request, ['update', 'sudo']);
  const { body, requestId, signal } = request;
  if (body === undefined)
    throw new LockstepError(
      'invalid-input',
      'send the snapshot as the HTTP request body, or stream it with RestoreSnapshot',
    );
  const leader = node.restorer.getRedirectAddress();
  if (request.transport === 'http' && leader !== undefined) return redirect(request, leader);
  const verifiedId = request.headerValues?.('x-lockstep-verified-snapshot')[0];
  const { index, saved, isSealed } = await node.restorer.restore({
    data: extractSnapshotArchive(body),
    force,
    verifiedId,
    signal,
  });
  node.log.named('storage').info('restore-committed', { index, snapshot: saved.index, force });
  return {
    kind: 'reply',
    requestId,
    reply: { data: { index, snapshot_index: saved.index, cluster_id: saved.clusterId, sealed: isSealed } },
  };
}

/** Redirects to the leader like a Vault standby. Vault clients then upload the file again. */
function redirect({ path, requestId }: ApiRequest, leader: string): ApiResponse {
  const errors = [`this node is not the leader; send the restore to ${leader}`];
  const raw = { contentType: 'application/json', body: Buffer.from(JSON.stringify({ errors })) };
  const http = { status: 307, headers: { Location: `${leader}/v1/${path}` } };
  return { kind: 'reply', requestId, reply: { raw, http } };
}

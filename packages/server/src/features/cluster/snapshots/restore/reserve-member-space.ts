import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { NodeStatusWithMetrics } from '@lockstep/core/node';
import type { SnapshotDownloader } from '@lockstep/core/peers/snapshot-transfer';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { formatRestoreResource, spaceGranted } from './restore-resource.ts';

/** Timeout for a member's response to a request for disk space. The member may first delete a large file. */
const restoreSpaceTimeoutMs = 20_000;

export interface MemberSpaceOptions {
  readonly status: Pick<NodeStatusWithMetrics, 'id' | 'membership' | 'members' | 'reports'>;
  readonly pull: SnapshotDownloader;
  readonly setTimer: (ms: number, run: () => void) => () => void;
}

/**
 * Reserves disk space for a restore on every other member that is reachable. A member without the space could apply no
 * entry after the restore, so one refusal is enough to fail.
 *
 * @throws {LockstepError} `disk-full`, with the members that lack space.
 */
export async function reserveMemberSpace(
  options: MemberSpaceOptions,
  file: { readonly id: string; readonly bytes: number },
): Promise<void> {
  const { members } = options.status;
  const refusals = await Promise.all(
    listReachablePeers(options).map(async (node) => {
      const answer = (await requestSpace(options, node, file)) ?? spaceGranted;
      const name = members.find((member) => member.node === node)?.name ?? node;
      return answer === spaceGranted ? [] : [`node ${name}: ${answer}`];
    }),
  );
  if (refusals.flat().length > 0)
    throw new LockstepError('disk-full', `${refusals.flat().join('; ')}; nothing was changed`);
}

/** Releases the space of a restore that was not proposed. A member that does not respond releases it later. */
export async function releaseMemberSpace(options: MemberSpaceOptions, id: string): Promise<void> {
  await Promise.all(listReachablePeers(options).map((node) => requestSpace(options, node, { id, bytes: 0 })));
}

function listReachablePeers({ status }: MemberSpaceOptions): readonly NodeId[] {
  return listMemberIds(status.membership).filter((node) => node !== status.id && status.reports.has(node));
}

/** Returns a member's response, or undefined if it gives none. */
function requestSpace(
  { pull, setTimer }: MemberSpaceOptions,
  node: NodeId,
  file: { readonly id: string; readonly bytes: number },
): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const stopTimer = setTimer(restoreSpaceTimeoutMs, () => resolve(undefined));
  const { cancel } = pull(node, formatRestoreResource({ kind: 'space', ...file }), 0, {
    onChunk: (data) => resolve(Buffer.from(data).toString()),
    onEnd: () => resolve(undefined),
  });
  return promise.finally(() => {
    stopTimer();
    cancel();
  });
}

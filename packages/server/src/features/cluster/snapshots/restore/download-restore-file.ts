import type { NodeId } from '@lockstep/contract/ids';
import type { SnapshotDownloader } from '@lockstep/core/peers/snapshot-transfer';
import { startSnapshotPull } from '@lockstep/core/snapshot/snapshot-pull';
import { formatRestoreResource } from './restore-resource.ts';

export interface RestoreFileSource {
  readonly from: NodeId;
  readonly pull: SnapshotDownloader;
  readonly setTimer: (ms: number, run: () => void) => () => void;
}

export interface RestoreFileTarget {
  readonly id: string;
  /** Bytes of the file that this node already has. */
  readonly offset: number;
  /** Stores the next chunk. `total` is the file's size. */
  readonly store: (chunk: {
    readonly data: Uint8Array;
    readonly offset: number;
    readonly total: number;
  }) => Promise<void>;
}

/**
 * Downloads the rest of a restore file. Resolves with false if the peer does not supply it, and rejects if `store`
 * does.
 */
export function downloadRestoreFile(source: RestoreFileSource, target: RestoreFileTarget): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  let { offset } = target;
  let total = 0;
  const pull: SnapshotDownloader = (from, id, start, handlers) =>
    source.pull(from, id, start, {
      ...handlers,
      onChunk: (data, at, fileBytes, next) => {
        total = fileBytes;
        handlers.onChunk(data, at, fileBytes, next);
      },
    });
  const receiveSnapshot = ({ data }: { readonly data: Uint8Array }, done: (ok: boolean) => void): void => {
    target.store({ data, offset, total }).then(
      () => {
        offset += data.length;
        done(true);
      },
      (error: unknown) => {
        reject(error);
        done(false);
      },
    );
  };
  startSnapshotPull(
    { pull, machine: { receivedBytes: () => offset, receiveSnapshot }, setTimer: source.setTimer },
    { from: source.from, id: formatRestoreResource({ kind: 'file', id: target.id }) },
    resolve,
  );
  return promise;
}

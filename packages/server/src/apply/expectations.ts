import { isTokenAlive } from '@lockstep/auth/token/lookup';
import { readCounter } from '@lockstep/contract/counter';
import type { MountId } from '@lockstep/contract/ids';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { TransactionExpectation } from './transaction.ts';
import { isMountEntryUnchanged } from '@lockstep/engine-system/mount-expectation';

/** Read access to single keys in any mount. */
export interface MountStorageReader {
  readonly get: (mount: MountId, key: string) => Uint8Array | undefined;
  readonly version: (mount: MountId, key: string) => number;
}

/**
 * Returns true if the precondition holds in `state`. `timeMs` is the cluster time, for preconditions with a deadline.
 */
export function isExpectationMet(state: MountStorageReader, expect: TransactionExpectation, timeMs: number): boolean {
  switch (expect.kind) {
    case 'unchanged':
      return (
        state.version(expect.mount, expect.key) === expect.version ||
        (expect.mountEntry !== undefined &&
          isMountEntryUnchanged({ get: (key) => state.get(expect.mount, key) }, expect.mountEntry))
      );
    case 'absent':
      return state.get(expect.mount, expect.key) === undefined;
    case 'below':
      return readCounter(state.get(expect.mount, expect.key)) < expect.limit;
    case 'token-alive':
      return isTokenAlive({ get: (key) => state.get(rootNamespaceMounts.token, key) }, expect.tokenId, timeMs);
    case 'before':
      return timeMs < expect.timeMs;
    case 'within-quotas':
    case 'unreserved':
      // `completeTransaction` checks these, because they depend on the writes.
      return true;
    default:
      return expect satisfies never;
  }
}

import { LockstepError } from '@lockstep/contract/errors';
import { version } from '../version.ts';

/**
 * Thrown if the log contains a fact that this build does not support. Skipping or rejecting it would make the state
 * diverge from newer nodes, so the node stops, with its data intact, until it is upgraded.
 */
export class OutdatedBuildError extends LockstepError {
  /** @param detail - Describes the unsupported fact or version. */
  constructor(detail: string, options: { readonly cause?: unknown } = {}) {
    super(
      'failed-precondition',
      `${detail}: this build of Lockstep (${version}) is too old for its cluster; nothing is lost: install the build that the other nodes run, and start this node again`,
      options,
    );
  }
}

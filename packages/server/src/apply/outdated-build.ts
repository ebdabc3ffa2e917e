import { LockstepError } from '@lockstep/contract/errors';
import { version } from '../version.ts';

/**
 * What was decided is not known to this build. Were it skipped, or refused, this node's state would be another than that of newer nodes:
 * so the node stops, with everything that it has, until it runs a build that knows.
 */
export class OutdatedBuild extends LockstepError {
  /** `what` names the thing that is not known. */
  constructor(what: string, options: { readonly cause?: unknown } = {}) {
    super(
      'failed-precondition',
      `${what}: this build of Lockstep (${version}) is too old for its cluster. nothing is lost: install the build that the other nodes run, and start this node again`,
      options,
    );
  }
}

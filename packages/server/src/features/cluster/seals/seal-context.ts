import type { ConsensusNode } from '@lockstep/core/node';
import type { SealController } from '../../../apply/seal-controller.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import type { PendingWrites } from '../../../apply/pending-writes.ts';
import type { Logger } from '../../../telemetry/log.ts';

/** The parts of a node that seal management and key rotation use. */
export interface SealManagementDependencies {
  readonly runtime: Runtime;
  readonly sealController: SealController;
  readonly consensus: ConsensusNode;
  readonly pendingWrites: PendingWrites;
  readonly log: Logger;
  readonly wallMs: () => number;
}

import type { ConsensusNode } from '@lockstep/core/node';
import type { AuthContext } from '../../request/require-capability.ts';
import type { PendingWrites } from '../../apply/pending-writes.ts';
import type { Logger } from '../../telemetry/log.ts';

/** The parts of a node that seal management and key rotation use. */
export interface SealManagementDependencies extends AuthContext {
  readonly config: Readonly<Record<'http' | 'grpc', { readonly allowsUnauthenticatedGenerateRoot?: boolean }>>;
  readonly consensus: ConsensusNode;
  readonly pendingWrites: PendingWrites;
  readonly log: Logger;
  readonly wallMs: () => number;
}

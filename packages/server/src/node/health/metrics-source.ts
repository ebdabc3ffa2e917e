import type { AuditWriteLatency } from '@lockstep/audit/write-latency';
import { LockstepError } from '@lockstep/contract/errors';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { ConsensusNode } from '@lockstep/core/node';
import type { DiskBudget } from '@lockstep/storage/disk-budget';
import type { StateDb } from '@lockstep/storage/state-db';
import type { StateScrubber } from '@lockstep/storage/state-scrubber';
import type { PendingWrites } from '../../apply/pending-writes.ts';
import type { SealController } from '../../apply/seal-controller.ts';
import type { AuditedAutopilotHost } from '../../features/cluster/members/audited-autopilot-host.ts';
import type { WorkerPool } from '../../offload/worker-pool.ts';
import type { RequestAuditor } from '../../request/audit/request-auditor.ts';
import type { MetricsSource } from '../../telemetry/metrics/metric-rows.ts';
import type { AuditFileStatus } from '../open-audit.ts';

interface MeasuredComponents {
  readonly state: StateDb;
  readonly diskBudget: DiskBudget;
  readonly consensus: ConsensusNode;
  readonly sealController: SealController;
  readonly pendingWrites: PendingWrites;
  readonly scrubber: StateScrubber;
  readonly autopilot: AuditedAutopilotHost;
  readonly audit: RequestAuditor;
  readonly auditFiles: AuditFileStatus;
  readonly auditLatency: AuditWriteLatency;
  readonly offload: WorkerPool;
}

/** Returns the callbacks that read the components' gauges and counters on each scrape. */
export function createMetricsSource(options: MeasuredComponents): MetricsSource {
  const { state, consensus, sealController, pendingWrites, audit, offload, scrubber, autopilot } = options;
  return {
    status: () => consensus.status(),
    isSealed: () => sealController.isSealed,
    isQuarantined: () => Number(consensus.quarantine() !== undefined),
    waitingWrites: () => pendingWrites.waitingCount,
    statePendingBytes: () => state.pendingBytes,
    stateOperations: () => state.operations,
    probeState: () => {
      try {
        readFactVersion(state.mountState(rootNamespaceMounts.system));
      } catch (error) {
        // The node is sealed, or its state is corrupt.
        if (!(error instanceof LockstepError)) throw error;
      }
    },
    stateBytes: () => options.diskBudget.stateBytes,
    reservedDiskBytes: () => options.diskBudget.reservedBytes,
    auditQueue: () => audit.waitingCount,
    auditLines: () => audit.lineCounts,
    auditDeviceFailures: () => audit.deviceFailures,
    auditLatency: () => options.auditLatency,
    auditFilesDeleted: options.auditFiles.deletedCount,
    auditSpace: () => options.auditFiles.monitor.space,
    offloadQueue: () => offload.waitingCount,
    isStateCorrupt: () => Number(state.integrity.corruption !== undefined),
    scrubPasses: () => scrubber.passes,
    scrubbedBytes: () => scrubber.bytes,
    autopilotSteps: () => autopilot.counts,
  };
}

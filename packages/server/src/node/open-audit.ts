import { randomUUID } from 'node:crypto';
import type { Engine } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import { readAuditDevices, readAuditedHeaders } from '@lockstep/engine-system/audit/records';
import type { NodeConfig } from './config.ts';
import { logTaskFailure, type Logger } from '../telemetry/log.ts';
import { setTimer } from './open-consensus.ts';
import type { SealController } from '../apply/seal-controller.ts';
import { RequestAuditor } from '../request/request-auditor.ts';
import type { Host } from '../request/host.ts';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { StateDb } from '@lockstep/storage/state-db';
import { createAuditDeviceRoutes } from '../features/audit/device-routes.ts';
import { AuditChainHeadPublisher } from '../features/audit/head-publisher.ts';
import { openNodeAuditDevices } from '../features/audit/node-devices.ts';

export interface AuditSubsystem {
  readonly audit: RequestAuditor;
  readonly auditRoutes: Engine;
  /**
   * Starts periodically writing the latest hash of each audit log to the Raft log, so that truncation can be detected.
   */
  readonly startHeadPublisher: (host: Host) => void;
}

/** Opens the node's configured audit devices. Devices enabled through the API are opened once the state is readable. */
export async function openAudit(options: {
  readonly config: Pick<NodeConfig, 'audit' | 'auditBounds'>;
  readonly sealController: SealController;
  readonly state: StateDb;
  readonly consensus: Pick<ConsensusNode, 'status'>;
  readonly opened: AsyncDisposableStack;
  readonly log: Logger;
  readonly wallMs: () => number;
}): Promise<AuditSubsystem> {
  const { config, sealController, state, consensus, opened, log, wallMs } = options;
  const isReadable = (): boolean => !sealController.isSealed && state.integrity.corruption === undefined;
  const auditState = state.mountState(rootNamespace, rootNamespaceMounts.audit);
  const devices = await openNodeAuditDevices(config.audit, {
    bounds: config.auditBounds,
    enabled: () => (isReadable() ? readAuditDevices(auditState) : undefined),
    log,
    wallMs,
  });
  const shownHeaders = (): ReturnType<typeof readAuditedHeaders> =>
    isReadable() ? readAuditedHeaders(auditState) : [];
  const audit = new RequestAuditor({ lines: devices, sealController, auditedHeaders: shownHeaders });
  opened.defer(() => audit.close());
  const fingerprint = (text: string): string => audit.fingerprint(text);
  return {
    audit,
    auditRoutes: createAuditDeviceRoutes({ configured: config.audit, devices, fingerprint, newId: randomUUID }),
    startHeadPublisher: (host) => {
      const publisher = new AuditChainHeadPublisher({
        devices,
        host,
        node: consensus.status().id,
        isReady: () => isReadable() && consensus.status().raft.leader !== 0,
        setTimer,
        onFault: (error) => logTaskFailure(log, 'audit-heads-publish-failed', error),
      });
      opened.defer(() => publisher.close());
    },
  };
}

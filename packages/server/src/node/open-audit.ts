import { randomUUID } from 'node:crypto';
import type { Engine } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import { readDevices, readHeaders } from '@lockstep/engine-system/audit/records';
import type { NodeConfig } from './config.ts';
import { faultFields, type Log } from '../telemetry/log.ts';
import { setTimer } from './open-consensus.ts';
import type { SealKeeper } from '../apply/seal-keeper.ts';
import { AuditedRequests } from '../request/audited-requests.ts';
import type { Host } from '../request/host.ts';
import { rootMounts } from '@lockstep/storage/mounts';
import type { StateDb } from '@lockstep/storage/state-db';
import { deviceRoutes } from '../features/audit/device-routes.ts';
import { HeadTeller } from '../features/audit/head-teller.ts';
import { openNodeDevices } from '../features/audit/node-devices.ts';

export interface OpenAudit {
  readonly audit: AuditedRequests;
  readonly auditRoutes: Engine;
  /** Starts recording the audit chain heads in the Raft log. Call it once the host exists. */
  readonly tellHeads: (host: Host) => void;
}

/** Opens the node's configured audit devices. Devices enabled through the API are opened once the state is readable. */
export async function openAudit(of: {
  readonly config: Pick<NodeConfig, 'audit' | 'auditBounds'>;
  readonly keeper: SealKeeper;
  readonly state: StateDb;
  readonly consensus: Pick<ConsensusNode, 'status'>;
  readonly opened: AsyncDisposableStack;
  readonly log: Log;
  readonly wallMs: () => number;
}): Promise<OpenAudit> {
  const { config, keeper, state, consensus, opened, log, wallMs } = of;
  const isReadable = (): boolean => !keeper.isSealed && state.integrity.damage === undefined;
  const own = state.mountState(rootNamespace, rootMounts.audit);
  const devices = await openNodeDevices(config.audit, {
    bounds: config.auditBounds,
    enabled: () => (isReadable() ? readDevices(own) : undefined),
    log,
    wallMs,
  });
  const shownHeaders = (): ReturnType<typeof readHeaders> => (isReadable() ? readHeaders(own) : []);
  const audit = new AuditedRequests({ lines: devices, keeper, shownHeaders });
  opened.defer(() => audit.close());
  const fingerprintOf = (text: string): string => audit.fingerprintOf(text);
  return {
    audit,
    auditRoutes: deviceRoutes({ configured: config.audit, devices, fingerprintOf, newId: randomUUID }),
    tellHeads: (host) => {
      const teller = new HeadTeller({
        devices,
        host,
        node: consensus.status().id,
        isReady: () => isReadable() && consensus.status().raft.leader !== undefined,
        setTimer,
        onFault: (error) => log.error('audit-heads-not-told', faultFields(error)),
      });
      opened.defer(() => teller.close());
    },
  };
}

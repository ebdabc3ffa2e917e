import { NodeAuditSearcher } from '../features/audit/node-search.ts';
import { CeremonyRequestHandler } from '../features/seals/ceremony-rpc.ts';
import { type RootLogger, toErrorLogFields } from '../telemetry/log.ts';

export interface PeerRequestHandlers {
  readonly ceremonyHandler: CeremonyRequestHandler;
  readonly auditSearcher: NodeAuditSearcher;
}

/** Creates the handlers for requests from other nodes. They refuse requests until this node's services have started. */
export function createPeerRequestHandlers(log: RootLogger): PeerRequestHandlers {
  return {
    ceremonyHandler: new CeremonyRequestHandler((error) =>
      log.named('seal').error('ceremony-fault', toErrorLogFields(error)),
    ),
    auditSearcher: new NodeAuditSearcher((error) =>
      log.named('audit').error('audit-search-fault', toErrorLogFields(error)),
    ),
  };
}

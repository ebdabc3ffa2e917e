import { MemberQueries } from '../background/member-queries.ts';
import { CeremonyRequestHandler } from '../features/cluster/seals/ceremony-rpc.ts';
import { type RootLogger, toErrorLogFields } from '../telemetry/log.ts';
import { CertificateRequestHandler } from './tls/certificate-rpc.ts';

export interface PeerRequestHandlers {
  readonly ceremonyHandler: CeremonyRequestHandler;
  readonly memberQueries: MemberQueries;
  readonly certificateRequests: CertificateRequestHandler;
}

/** Creates the handlers for requests from other nodes. They refuse requests until this node's services have started. */
export function createPeerRequestHandlers(log: RootLogger): PeerRequestHandlers {
  return {
    ceremonyHandler: new CeremonyRequestHandler((error) =>
      log.named('seal').error('ceremony-fault', toErrorLogFields(error)),
    ),
    memberQueries: new MemberQueries((error) =>
      log.named('request').error('member-query-fault', toErrorLogFields(error)),
    ),
    certificateRequests: new CertificateRequestHandler((error) =>
      log.error('certificate-renewal-failed', toErrorLogFields(error)),
    ),
  };
}

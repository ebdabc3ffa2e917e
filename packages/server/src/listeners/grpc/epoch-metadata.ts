import { Metadata, ServerInterceptingCall, type ServerInterceptingCallInterface } from '@grpc/grpc-js';
import { type ClusterEpoch, epochHeader, formatEpochHeader } from '../epoch-header.ts';

/**
 * Returns a call that adds the node's epoch to the response headers, or to the trailers of an error without headers.
 * Sending headers with such an error would prevent the client from retrying it (gRFC A6).
 */
export function withEpochMetadata(
  call: ServerInterceptingCallInterface,
  clusterEpoch: ClusterEpoch | undefined,
): ServerInterceptingCallInterface {
  if (clusterEpoch === undefined) return call;
  let isSent = false;
  const addEpoch = (metadata: Metadata): Metadata => {
    isSent = true;
    metadata.set(epochHeader, formatEpochHeader(clusterEpoch));
    return metadata;
  };
  return new ServerInterceptingCall(call, {
    sendMetadata: (metadata, next) => next(addEpoch(metadata)),
    sendStatus: (status, next) =>
      next(isSent ? status : { ...status, metadata: addEpoch(status.metadata ?? new Metadata()) }),
  });
}

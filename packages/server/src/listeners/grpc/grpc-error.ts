import { Metadata, type StatusObject, status } from '@grpc/grpc-js';
import { type ErrorCode, errorTable } from '@lockstep/contract/errors';
import { bytes, embed, message, repeatedEmbed, text, uint } from '@lockstep/contract/wire';
import type { ErrorReply } from '../../request/response-format.ts';

/** Maximum size of a gRPC status message. Trailers must fit in the 16 KiB of headers that clients accept. */
export const grpcStatusMessageBytesMax: number = 1 * 1024;

// The fields that we use from google/rpc/status.proto and google/rpc/error_details.proto.
const any = message({ type_url: text(1), value: bytes(2) });
const rpcStatus = message({ code: uint(1), message: text(2), details: repeatedEmbed(3, any) });
const metadataEntry = message({ key: text(1), value: text(2) });
const errorInfo = message({ reason: text(1), domain: text(2), metadata: repeatedEmbed(3, metadataEntry) });
const duration = message({ seconds: uint(1), nanos: uint(2) });
const retryInfo = message({ retry_delay: embed(1, duration) });
const fieldViolation = message({ field: text(1), description: text(2) });
const badRequest = message({ field_violations: repeatedEmbed(1, fieldViolation) });

/** Converts an error code to the UPPER_SNAKE_CASE reason that google.rpc.ErrorInfo requires. */
export const toErrorInfoReason = (code: ErrorCode): string => code.toUpperCase().replaceAll('-', '_');

/** Converts an error response to a gRPC status, with google.rpc error details in the trailers. */
export function toGrpcError(
  response: ErrorReply,
  requestId: string,
): Pick<StatusObject, 'code' | 'details' | 'metadata'> {
  const code = status[errorTable[response.code].grpc];
  const details = truncate(response.messages.join('; ').toWellFormed() || response.code);
  const metadata = new Metadata();
  metadata.set('grpc-status-details-bin', encodeStatusDetails(response, { code, details, requestId }));
  // The retry policies of gRPC libraries read this trailer, and not RetryInfo (gRFC A6, "Pushback").
  if (response.subcode === 'overloaded' && response.retryAfterSeconds !== undefined)
    metadata.set('grpc-retry-pushback-ms', String(response.retryAfterSeconds * 1000));
  return { code, details, metadata };
}

function encodeStatusDetails(
  response: ErrorReply,
  { code, details, requestId }: { readonly code: number; readonly details: string; readonly requestId: string },
): Buffer {
  const info = errorInfo.encode({
    reason: toErrorInfoReason(response.code),
    domain: 'lockstep',
    metadata: [
      { key: 'request_id', value: requestId },
      ...(response.subcode === undefined ? [] : [{ key: 'subcode', value: response.subcode }]),
    ],
  });
  const list = [packAny('ErrorInfo', info)];
  const after = response.retryAfterSeconds;
  if (after !== undefined) {
    const seconds = Math.floor(after);
    const delay = { seconds, nanos: Math.round((after - seconds) * 1e9) };
    list.push(packAny('RetryInfo', retryInfo.encode({ retry_delay: delay })));
  }
  if (response.field !== undefined) {
    const violation = { field: response.field, description: details };
    list.push(packAny('BadRequest', badRequest.encode({ field_violations: [violation] })));
  }
  return rpcStatus.encode({ code, message: details, details: list });
}

function packAny(type: string, value: Buffer): { readonly type_url: string; readonly value: Buffer } {
  return { type_url: `type.googleapis.com/google.rpc.${type}`, value };
}

function truncate(text: string): string {
  if (Buffer.byteLength(text) <= grpcStatusMessageBytesMax) return text;
  return `${Buffer.from(text)
    .subarray(0, grpcStatusMessageBytesMax)
    .toString('utf8')
    .replace(/\ufffd+$/, '')}…`;
}

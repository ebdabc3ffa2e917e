import type { Metadata } from '@grpc/grpc-js';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseClientToken, validateHeaderValue } from '../credentials.ts';
import type { ApiRequest, RejectedRequest, RequestFields } from '../../request/api-request.ts';
import { parseJsonObject } from '../json-body.ts';
import { clientRequestedTimeoutMsMax, headerValueBytesMax, idempotencyKeyBytesMax } from '../limits.ts';
import type { RequestOrigin } from '../proxy/forwarded-headers.ts';
import { normalizePathFromField } from './path-template.ts';

/** A decoded protobuf message. Fields that were not sent are absent. */
export type GrpcMessage = { readonly [field: string]: unknown };
export type RouteRequest = Pick<ApiRequest, 'operation' | 'path' | 'expectedMount'> &
  RequestFields & { readonly wrapTtl?: string };

/** Suffix of a gRPC bytes field that holds JSON. The field `NAME_json` corresponds to the HTTP field `NAME`. */
export const jsonSuffix = '_json';

/** Parses a bytes field that holds a JSON object. Empty bytes are an empty object. */
export function parseJsonField(
  field: string,
  json: unknown,
  target?: Pick<ApiRequest, 'operation' | 'path'>,
): RequestFields {
  if (!Buffer.isBuffer(json)) throw fieldError(field, 'must be bytes');
  try {
    return json.length === 0 ? { data: {} } : parseJsonObject(json, target);
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    throw new LockstepError(cause.code, `${field} is invalid: ${cause.message}`, { cause, field });
  }
}

const operations: { readonly [name: string]: ApiRequest['operation'] } = {
  OPERATION_READ: 'read',
  OPERATION_WRITE: 'write',
  OPERATION_PATCH: 'patch',
  OPERATION_DELETE: 'delete',
  OPERATION_LIST: 'list',
  OPERATION_SCAN: 'scan',
};

/** Extracts the operation, path and data from a `SysService.Call` message. */
export function parseGenericCall(message: GrpcMessage): RouteRequest {
  const name = message['operation'];
  // An unknown enum value is decoded as a number.
  const operation = typeof name === 'string' && Object.hasOwn(operations, name) ? operations[name] : undefined;
  if (operation === undefined) throw fieldError('operation', `must be one of ${Object.keys(operations).join(', ')}`);
  const path = message['path'];
  if (typeof path !== 'string' || path === '') throw fieldError('path', 'is required');
  const target = { operation, path: normalizePathFromField('path', path) };
  return { ...target, ...parseJsonField('data_json', message['data_json'] ?? Buffer.alloc(0), target) };
}

/** The metadata and connection accessors shared by unary and streaming calls. */
export interface GrpcCall {
  readonly metadata: Metadata;
  readonly getPeer: () => string;
  readonly getPath: () => string;
  readonly getDeadline: () => Date | number;
  readonly getAuthContext: () => { readonly sslPeerCertificate?: { readonly raw?: Uint8Array } };
}

/** Determines the client of a call, which may be behind a trusted proxy. */
export type GrpcClientOriginResolver = (call: Pick<GrpcCall, 'metadata' | 'getPeer'>) => RequestOrigin;

/** Extracts the request properties that come from a call's metadata and connection. */
export function parseGrpcCallMetadata(
  call: GrpcCall,
  listener: { readonly nowMs: () => number; readonly resolveOrigin: GrpcClientOriginResolver },
): Omit<ApiRequest, 'operation' | 'path' | 'data' | 'requestId' | 'signal'> {
  const { metadata } = call;
  const { address, port, forwardedChain, error } = listener.resolveOrigin(call);
  if (error !== undefined) throw error;
  return {
    token: parseClientToken(getFirstValue(metadata, 'x-vault-token'), getFirstValue(metadata, 'authorization')),
    remoteAddress: address,
    remotePort: port,
    clientCertificate: () =>
      forwardedChain === undefined ? call.getAuthContext().sslPeerCertificate?.raw : forwardedChain[0],
    clientIntermediates: () => forwardedChain?.slice(1) ?? [],
    transport: 'grpc',
    headerValues: (name) => metadata.get(name).map(String),
    headerNames: () => Object.keys(metadata.toJSON()),
    namespace: validateHeaderValue(
      'x-vault-namespace',
      getFirstValue(metadata, 'x-vault-namespace'),
      headerValueBytesMax,
    ),
    idempotencyKey: validateHeaderValue(
      'idempotency-key',
      getFirstValue(metadata, 'idempotency-key'),
      idempotencyKeyBytesMax,
    ),
    wrapTtl: validateHeaderValue('x-vault-wrap-ttl', getFirstValue(metadata, 'x-vault-wrap-ttl'), headerValueBytesMax),
    deadlineMs: getRemainingMs(call.getDeadline(), listener.nowMs()),
  };
}

/** Describes a rejected call for the audit log. Uses the RPC name if no path could be built. Never throws. */
export function describeRejectedCall(
  call: GrpcCall,
  target: RouteRequest | undefined,
  resolveOrigin: GrpcClientOriginResolver,
): Omit<RejectedRequest, 'requestId' | 'refusal'> {
  const { address, port } = resolveOrigin(call);
  return {
    operation: target?.operation,
    path: target?.path ?? call.getPath().replace(/^\//, ''),
    token: tryParseToken(call.metadata),
    remoteAddress: address,
    remotePort: port,
    transport: 'grpc',
  };
}

/** Returns the client token, or undefined if it is missing or invalid. */
export function tryParseToken(metadata: Metadata): ApiRequest['token'] {
  try {
    return parseClientToken(getFirstValue(metadata, 'x-vault-token'), getFirstValue(metadata, 'authorization'));
  } catch {
    // Conflicting or malformed tokens are reported when the call is parsed.
    return undefined;
  }
}

/** Returns a metadata key's first value. Repeated values arrive already joined by commas. */
function getFirstValue(metadata: Metadata, name: string): string | undefined {
  return metadata.get(name)[0]?.toString();
}

/**
 * Returns the milliseconds until the deadline, or undefined if there is none. Throws `deadline-exceeded` if it has
 * passed.
 */
function getRemainingMs(deadline: Date | number, nowMs: number): number | undefined {
  const at = Number(deadline);
  if (at === Number.POSITIVE_INFINITY) return undefined;
  const left = Math.floor(at - nowMs);
  if (left <= 0) throw new LockstepError('deadline-exceeded', 'the deadline passed before the request was started');
  return Math.min(left, clientRequestedTimeoutMsMax);
}

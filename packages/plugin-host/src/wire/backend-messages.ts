// Method paths and protobuf messages of the services that a secret or auth plugin implements. HashiCorp's and OpenBao's
// SDKs agree on every field here. Durations are in nanoseconds, and `data` and `internalData` are JSON text.
import {
  bool,
  bytes,
  embed,
  type Field,
  int64,
  type MessageCodec,
  message,
  repeatedEmbed,
  repeatedText,
  text,
  uint,
  WireError,
} from '@lockstep/contract/wire';
import { empty, type EmptyMessage, type GrpcMethod } from '../go-plugin/messages.ts';

/** Maximum size of a response apart from its data. The log stores most of a login's result. */
const responseFieldBytesMax = 256 * 1024;

/** A protobuf `map<string, string>`. */
export type MapMessage = readonly { readonly key: string; readonly value: string }[];

export type HeadersMessage = readonly {
  readonly key: string;
  readonly value: { readonly values: readonly string[] } | undefined;
}[];

export interface AliasMessage {
  readonly mountType: string;
  readonly mountAccessor: string;
  readonly name: string;
  readonly metadata: MapMessage;
  readonly id: string;
  readonly customMetadata: MapMessage;
}

export interface LeaseOptionsMessage {
  readonly ttl: bigint;
  readonly isRenewable: boolean;
  readonly increment: bigint;
  /** A plugin rejects lease options without it. */
  readonly issueTime: { readonly seconds: bigint; readonly nanos: number } | undefined;
  readonly maxTtl: bigint;
}

export interface SecretMessage {
  readonly lease: LeaseOptionsMessage | undefined;
  readonly internalData: string;
  readonly leaseId: string;
}

export interface AuthMessage {
  readonly lease: LeaseOptionsMessage | undefined;
  readonly internalData: string;
  readonly displayName: string;
  readonly policies: readonly string[];
  readonly metadata: MapMessage;
  readonly period: bigint;
  readonly numUses: bigint;
  readonly entityId: string;
  readonly alias: AliasMessage | undefined;
  readonly groupAliases: readonly AliasMessage[];
  readonly boundCidrs: readonly string[];
  readonly tokenPolicies: readonly string[];
  readonly explicitMaxTtl: bigint;
  readonly tokenType: number;
  readonly hasNoDefaultPolicy: boolean;
}

export interface TlsMessage {
  readonly isHandshakeComplete: boolean;
  readonly peer: { readonly certificates: readonly { readonly der: Uint8Array }[] } | undefined;
}

export interface RequestMessage {
  readonly id: string;
  readonly operation: string;
  readonly path: string;
  readonly data: string;
  readonly secret: SecretMessage | undefined;
  readonly auth: AuthMessage | undefined;
  readonly headers: HeadersMessage;
  readonly token: string;
  readonly tokenAccessor: string;
  readonly displayName: string;
  readonly mountPath: string;
  readonly mountType: string;
  readonly mountAccessor: string;
  readonly entityId: string;
  readonly isUnauthenticated: boolean;
  readonly connection: { readonly remoteAddress: string; readonly tls: TlsMessage | undefined } | undefined;
}

export interface ResponseMessage {
  readonly secret: SecretMessage | undefined;
  readonly auth: AuthMessage | undefined;
  readonly data: string;
  readonly redirect: string;
  readonly warnings: readonly string[];
  readonly wrap: { readonly ttl: bigint } | undefined;
  readonly headers: HeadersMessage;
}

export interface ErrorMessage {
  /** One of `errorTypes`, or a type without a status of its own. */
  readonly type: number;
  readonly text: string;
  /** The HTTP status of a `coded` error. */
  readonly status: bigint;
}

export interface HandleRequestReply {
  readonly response: ResponseMessage | undefined;
  readonly error: ErrorMessage | undefined;
}

export const errorTypes = {
  coded: 3,
  badRequest: 4,
  unsupportedOperation: 5,
  unsupportedPath: 6,
  invalidRequest: 7,
  permissionDenied: 8,
  unrecoverable: 10,
} as const;

export const backendTypes = { secret: 1, auth: 2 } as const;

/** The token types, at the index of their code. Codes 3 and 4 are `default-service` and `default-batch`. */
export const tokenTypes = ['default', 'service', 'batch', 'service', 'batch'] as const;

export const stringMap = (number: number): Field<MapMessage> =>
  repeatedEmbed(number, message({ key: text(1), value: text(2) }));

export const aliasMessage: MessageCodec<AliasMessage> = message({
  mountType: text(1),
  mountAccessor: text(2),
  name: text(3),
  metadata: stringMap(4),
  id: text(5),
  customMetadata: stringMap(7),
});

const leaseOptions = message({
  ttl: int64(1),
  isRenewable: bool(2),
  increment: int64(3),
  issueTime: embed(4, message({ seconds: int64(1), nanos: uint(2) })),
  maxTtl: int64(5),
});

const secret = message({ lease: embed(1, leaseOptions), internalData: text(2), leaseId: text(3) });

export const authMessage: MessageCodec<AuthMessage> = message({
  lease: embed(1, leaseOptions),
  internalData: text(2),
  displayName: text(3),
  policies: repeatedText(4),
  metadata: stringMap(5),
  period: int64(8),
  numUses: int64(9),
  entityId: text(10),
  alias: embed(11, aliasMessage),
  groupAliases: repeatedEmbed(12, aliasMessage),
  boundCidrs: repeatedText(13),
  tokenPolicies: repeatedText(14),
  explicitMaxTtl: int64(16),
  tokenType: uint(17),
  hasNoDefaultPolicy: bool(18),
});

const tls = message({
  isHandshakeComplete: bool(2),
  peer: embed(8, message({ certificates: repeatedEmbed(1, message({ der: bytes(1) })) })),
});

const header = message({ key: text(1), value: embed(2, message({ values: repeatedText(1) })) });

const request = message({
  id: text(1),
  operation: text(3),
  path: text(4),
  data: text(5),
  secret: embed(6, secret),
  auth: embed(7, authMessage),
  headers: repeatedEmbed(8, header),
  token: text(9),
  tokenAccessor: text(10),
  displayName: text(11),
  mountPath: text(12),
  mountType: text(13),
  mountAccessor: text(14),
  entityId: text(17),
  isUnauthenticated: bool(19),
  connection: embed(20, message({ remoteAddress: text(1), tls: embed(2, tls) })),
});

const response = message({
  secret: embed(1, secret),
  auth: embed(2, authMessage),
  data: text(3),
  redirect: text(4),
  warnings: repeatedText(5),
  wrap: embed(6, message({ ttl: int64(1) })),
  headers: repeatedEmbed(7, header),
});

const error = message({ type: uint(1), text: text(2), status: int64(3) });

const reply = message({ response: embed(1, response), error: embed(2, error) });
const replyData = message({ response: embed(1, message({ data: bytes(3) })) });

/** Limits the part of a reply that decodes to objects, before they are created. */
function decodeBoundedReply(encoded: Uint8Array): HandleRequestReply {
  if (encoded.length - (replyData.decode(encoded).response?.data.length ?? 0) > responseFieldBytesMax)
    throw new WireError(`the response has more than ${responseFieldBytesMax} bytes apart from its data`);
  return reply.decode(encoded);
}

type RequestArguments = { readonly request: RequestMessage | undefined };

export const handleRequestMethod: GrpcMethod<RequestArguments, HandleRequestReply> = {
  path: '/pb.Backend/HandleRequest',
  request: message({ request: embed(2, request) }),
  reply: { encode: reply.encode, decode: decodeBoundedReply },
};

export const existenceCheckMethod: GrpcMethod<
  RequestArguments,
  { readonly hasCheck: boolean; readonly exists: boolean; readonly error: ErrorMessage | undefined }
> = {
  path: '/pb.Backend/HandleExistenceCheck',
  request: handleRequestMethod.request,
  reply: message({ hasCheck: bool(1), exists: bool(2), error: embed(3, error) }),
};

export const setupMethod: GrpcMethod<
  { readonly brokerId: number; readonly config: MapMessage; readonly backendUuid: string },
  { readonly error: string }
> = {
  path: '/pb.Backend/Setup',
  request: message({ brokerId: uint(1), config: stringMap(2), backendUuid: text(3) }),
  reply: message({ error: text(1) }),
};

export const initializeMethod: GrpcMethod<EmptyMessage, { readonly error: ErrorMessage | undefined }> = {
  path: '/pb.Backend/Initialize',
  request: empty,
  reply: message({ error: embed(1, error) }),
};

export const specialPathsMethod: GrpcMethod<
  EmptyMessage,
  { readonly paths: { readonly root: readonly string[]; readonly unauthenticated: readonly string[] } | undefined }
> = {
  path: '/pb.Backend/SpecialPaths',
  request: empty,
  reply: message({ paths: embed(1, message({ root: repeatedText(1), unauthenticated: repeatedText(2) })) }),
};

export const typeMethod: GrpcMethod<EmptyMessage, { readonly type: number }> = {
  path: '/pb.Backend/Type',
  request: empty,
  reply: message({ type: uint(1) }),
};

export const versionMethod: GrpcMethod<EmptyMessage, { readonly version: string }> = {
  path: '/logical.PluginVersion/Version',
  request: empty,
  reply: message({ version: text(1) }),
};

export const invalidateMethod: GrpcMethod<{ readonly key: string }, EmptyMessage> = {
  path: '/pb.Backend/InvalidateKey',
  request: message({ key: text(1) }),
  reply: empty,
};

export const cleanupMethod: GrpcMethod<EmptyMessage, EmptyMessage> = {
  path: '/pb.Backend/Cleanup',
  request: empty,
  reply: empty,
};

import { type CallOptions, type Client as GrpcClient, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { parseResponseJson } from './parse-json.ts';
import { loadCaPem, parseAddress } from './addresses.ts';
import { type RequestAttemptResult, RequestRetrier, type RequestAttemptContext } from './attempts.ts';
import type { AppliedOutcome, Client, ClientOptions, IssuedCertificate, JsonObject, Operation } from './client.ts';
import { decodeErrorCode, decodeInvalidField } from './error-code.ts';
import { responseBytesMax } from './limits.ts';
import { parseWrapInfo } from './wrap-info.ts';
import { toGrpcDeadline, waitForConnection, loadGrpcMethods, type GrpcMethod, openChannel } from './grpc-channel.ts';

interface Message {
  readonly [field: string]: unknown;
}

const defaultPort = 8202;

/**
 * Creates a gRPC client that connects on first use. The default port is 8202.
 *
 * @throws {TypeError} If `addresses` is empty or contains a malformed address.
 * @example
 * const client = openClient({ addresses: ['a:8202', 'b:8202'], caFile: 'ca.pem', token });
 * const outcome = await client.issueCertificate({ role: 'web', common_name: 'a.example' });
 * if (outcome.kind === 'applied') use(outcome.data.certificate);
 * client.close();
 */
export function openClient(options: ClientOptions): Client {
  const attempts = new RequestRetrier(options);
  const methods = loadGrpcMethods();
  const ca = loadCaPem(options);
  const nodes = options.addresses.map((text) => {
    const address = parseAddress(text, defaultPort);
    return { address: address.text, channel: openChannel(address, ca) };
  });
  const send = async <Data>(
    method: GrpcMethod,
    message: Message,
    {
      read,
      sending: attemptContext,
    }: { readonly read: (reply: Message) => DecodedReply<Data>; readonly sending: RequestAttemptContext },
  ): Promise<RequestAttemptResult<Data>> => {
    const node = nodes[attemptContext.address];
    if (node === undefined) throw new Error(`no address ${attemptContext.address}`);
    const deadline = toGrpcDeadline(attemptContext.timeoutMs);
    if (!(await waitForConnection(node.channel, attemptContext.timeoutMs)))
      return { kind: 'not-sent', message: `cannot connect to ${node.address}` };
    const result = await callUnary(node.channel, method, message, {
      metadata: buildMetadata(attemptContext),
      options: { deadline },
    });
    if ('fault' in result) return classifyError(result.fault, node.address);
    return { kind: 'applied', ...read(result.reply), address: node.address };
  };
  return {
    request: (operation, path, data, requestOptions = {}) => {
      const message = { operation: operationNames[operation], path, data_json: encodeJson(data) };
      return attempts.run(operation, requestOptions, (attemptContext) =>
        send(methods.call, message, { read: decodeCallReply, sending: attemptContext }),
      );
    },
    issueCertificate: (request, requestOptions = {}) =>
      attempts.run('write', requestOptions, (attemptContext) =>
        send(methods.issueCertificate, { ...request }, { read: decodeCertificateReply, sending: attemptContext }),
      ),
    close: () => {
      for (const { channel } of nodes) channel.close();
    },
  };
}

const operationNames: { readonly [O in Operation]: string } = {
  read: 'OPERATION_READ',
  write: 'OPERATION_WRITE',
  patch: 'OPERATION_PATCH',
  delete: 'OPERATION_DELETE',
  list: 'OPERATION_LIST',
  scan: 'OPERATION_SCAN',
};

function encodeJson(data: JsonObject | undefined): Buffer {
  return data === undefined ? Buffer.alloc(0) : Buffer.from(JSON.stringify(data));
}

function buildMetadata(attemptContext: RequestAttemptContext): Metadata {
  const metadata = new Metadata();
  if (attemptContext.token !== undefined) metadata.set('authorization', `Bearer ${attemptContext.token.trim()}`);
  if (attemptContext.idempotencyKey !== undefined) metadata.set('idempotency-key', attemptContext.idempotencyKey);
  if (attemptContext.wrapSeconds !== undefined) metadata.set('x-vault-wrap-ttl', `${attemptContext.wrapSeconds}s`);
  return metadata;
}

type UnaryResult = { readonly reply: Message } | { readonly fault: ServiceError };

function callUnary(
  channel: GrpcClient,
  method: GrpcMethod,
  message: Message,
  { metadata, options }: { readonly metadata: Metadata; readonly options: CallOptions },
): Promise<UnaryResult> {
  return new Promise((resolve) => {
    channel.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      message,
      metadata,
      options,
      (error, reply) => resolve(error === null ? { reply: { ...reply } } : { fault: error }),
    );
  });
}

/**
 * Classifies a gRPC error by the server's error code. A transport error does not prove that the request had no effect.
 */
function classifyError(error: ServiceError, address: string): RequestAttemptResult<never> {
  const [details] = error.metadata.get('grpc-status-details-bin');
  const code = Buffer.isBuffer(details) ? decodeErrorCode(details) : undefined;
  if (code === undefined) return classifyByStatus(error, address);
  if (code === 'outcome-unknown' || code === 'internal') return { kind: 'unknown', code, message: error.details };
  const field = Buffer.isBuffer(details) ? decodeInvalidField(details) : undefined;
  return { kind: 'refused', code, message: error.details, ...(field === undefined ? {} : { field }) };
}

function classifyByStatus(error: ServiceError, address: string): RequestAttemptResult<never> {
  switch (error.code) {
    // The gRPC server returns UNIMPLEMENTED before any handler runs, so the request had no effect.
    case status.UNIMPLEMENTED:
      return { kind: 'refused', code: 'unsupported-operation', message: error.details };
    case status.RESOURCE_EXHAUSTED:
      return isRequestTooLarge(error)
        ? { kind: 'refused', code: 'too-large', message: error.details }
        : { kind: 'unknown', message: error.details };
    default:
      return { kind: 'unknown', message: `no response from ${address}: ${error.details}` };
  }
}

/**
 * Returns whether a gRPC size error was caused by the request rather than the response. grpc-js uses the same wording
 * for both. They are distinguished by the size limit quoted in the message.
 */
function isRequestTooLarge({ details }: ServiceError): boolean {
  const [, limit] = /Received message larger than max \(\d+ vs\.? (\d+)\)/.exec(details) ?? [];
  return limit !== undefined && Number(limit) !== responseBytesMax;
}

interface DecodedReply<Data> {
  readonly data: Data;
  readonly lease?: NonNullable<AppliedOutcome['lease']>;
  readonly wrapped?: NonNullable<AppliedOutcome['wrapped']>;
  readonly auth?: JsonObject;
  readonly raw?: Uint8Array;
  readonly warnings?: readonly string[];
}

/** Decodes a CallResponse message. */
function decodeCallReply(reply: Message): DecodedReply<JsonObject> {
  const data = getBytes(reply, 'data_json');
  const auth = getBytes(reply, 'auth_json');
  const raw = getBytes(reply, 'raw');
  const wrapped = getBytes(reply, 'wrap_info_json');
  return {
    data: data.length === 0 ? {} : (parseResponseJson(data.toString('utf8')) as JsonObject),
    ...(auth.length === 0 ? {} : { auth: JSON.parse(auth.toString('utf8')) }),
    ...(raw.length === 0 ? {} : { raw }),
    ...(wrapped.length === 0 ? {} : { wrapped: parseWrapInfo(JSON.parse(wrapped.toString('utf8'))) }),
    ...decodeLease(reply),
    ...decodeWarnings(reply),
  };
}

function decodeLease(reply: Message): Pick<DecodedReply<JsonObject>, 'lease'> {
  const id = getString(reply, 'lease_id');
  if (id === '') return {};
  return { lease: { id, durationSeconds: Number(reply['lease_duration']), isRenewable: reply['renewable'] === true } };
}

/** Decodes an IssueCertificateResponse message. */
function decodeCertificateReply(reply: Message): DecodedReply<IssuedCertificate> {
  return {
    data: {
      certificate: getString(reply, 'certificate'),
      issuing_ca: getString(reply, 'issuing_ca'),
      ca_chain: getStrings(reply, 'ca_chain'),
      private_key: getString(reply, 'private_key'),
      private_key_type: getString(reply, 'private_key_type'),
      serial_number: getString(reply, 'serial_number'),
      expiration: Number(reply['expiration']),
    },
    ...decodeWarnings(reply),
  };
}

// These casts are safe: the protos are loaded with defaults, so every field is present.
const getBytes = (reply: Message, field: string): Buffer => reply[field] as Buffer;
const getString = (reply: Message, field: string): string => reply[field] as string;
const getStrings = (reply: Message, field: string): readonly string[] => reply[field] as readonly string[];

function decodeWarnings(reply: Message): { readonly warnings?: readonly string[] } {
  const warnings = getStrings(reply, 'warnings');
  return warnings.length === 0 ? {} : { warnings };
}

import { type CallOptions, type Client as GrpcClient, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { caOf, parseAddress } from './addresses.ts';
import { type Attempt, Attempts, type Sending } from './attempts.ts';
import type { Applied, Client, ClientOptions, IssuedCertificate, JsonObject, Operation } from './client.ts';
import { codeOf, fieldOf } from './error-code.ts';
import { replyBytesMax } from './limits.ts';
import { wrappedOf } from './wrapped.ts';
import { deadlineIn, isConnected, loadMethods, type Method, openChannel } from './grpc-channel.ts';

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
  const attempts = new Attempts(options);
  const methods = loadMethods();
  const ca = caOf(options);
  const nodes = options.addresses.map((spelled) => {
    const address = parseAddress(spelled, defaultPort);
    return { address: address.spelled, channel: openChannel(address, ca) };
  });
  const send = async <Data>(
    method: Method,
    message: Message,
    { read, sending }: { readonly read: (reply: Message) => ReadReply<Data>; readonly sending: Sending },
  ): Promise<Attempt<Data>> => {
    const node = nodes[sending.address];
    if (node === undefined) throw new Error(`no address ${sending.address}`);
    const deadline = deadlineIn(sending.timeoutMs);
    if (!(await isConnected(node.channel, sending.timeoutMs)))
      return { kind: 'not-sent', message: `cannot connect to ${node.address}` };
    const got = await unary(node.channel, method, message, { metadata: metadataOf(sending), options: { deadline } });
    if ('fault' in got) return failed(got.fault, node.address);
    return { kind: 'applied', ...read(got.reply), address: node.address };
  };
  return {
    request: (operation, path, data, asked = {}) => {
      const message = { operation: operationNames[operation], path, data_json: jsonBytes(data) };
      return attempts.run(operation, asked, (sending) => send(methods.call, message, { read: callReply, sending }));
    },
    issueCertificate: (request, asked = {}) =>
      attempts.run('write', asked, (sending) =>
        send(methods.issueCertificate, { ...request }, { read: certificateReply, sending }),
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

function jsonBytes(data: JsonObject | undefined): Buffer {
  return data === undefined ? Buffer.alloc(0) : Buffer.from(JSON.stringify(data));
}

function metadataOf(sending: Sending): Metadata {
  const metadata = new Metadata();
  if (sending.token !== undefined) metadata.set('authorization', `Bearer ${sending.token}`);
  if (sending.idempotencyKey !== undefined) metadata.set('idempotency-key', sending.idempotencyKey);
  if (sending.wrapSeconds !== undefined) metadata.set('x-vault-wrap-ttl', `${sending.wrapSeconds}s`);
  return metadata;
}

type Got = { readonly reply: Message } | { readonly fault: ServiceError };

function unary(
  channel: GrpcClient,
  method: Method,
  message: Message,
  { metadata, options }: { readonly metadata: Metadata; readonly options: CallOptions },
): Promise<Got> {
  return new Promise((resolve) => {
    channel.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      message,
      metadata,
      options,
      (fault, reply) => resolve(fault === null ? { reply: { ...reply } } : { fault }),
    );
  });
}

/**
 * Classifies a gRPC error by the server's error code. A transport error does not prove that the request had no effect.
 */
function failed(fault: ServiceError, address: string): Attempt<never> {
  const [details] = fault.metadata.get('grpc-status-details-bin');
  const code = Buffer.isBuffer(details) ? codeOf(details) : undefined;
  if (code === undefined) return withoutCode(fault, address);
  if (code === 'outcome-unknown' || code === 'internal') return { kind: 'unknown', code, message: fault.details };
  const field = Buffer.isBuffer(details) ? fieldOf(details) : undefined;
  return { kind: 'refused', code, message: fault.details, ...(field === undefined ? {} : { field }) };
}

function withoutCode(fault: ServiceError, address: string): Attempt<never> {
  switch (fault.code) {
    // grpc-js on the other side gives this before any handler has run.
    case status.UNIMPLEMENTED:
      return { kind: 'refused', code: 'unsupported-operation', message: fault.details };
    case status.RESOURCE_EXHAUSTED:
      return isRequestTooLarge(fault)
        ? { kind: 'refused', code: 'too-large', message: fault.details }
        : { kind: 'unknown', message: fault.details };
    default:
      return { kind: 'unknown', message: `no response from ${address}: ${fault.details}` };
  }
}

/** grpc-js reports oversized requests and responses alike. Only the limit in the message shows which side rejected it. */
function isRequestTooLarge({ details }: ServiceError): boolean {
  const [, limit] = /Received message larger than max \(\d+ vs\.? (\d+)\)/.exec(details) ?? [];
  return limit !== undefined && Number(limit) !== replyBytesMax;
}

interface ReadReply<Data> {
  readonly data: Data;
  readonly lease?: NonNullable<Applied['lease']>;
  readonly wrapped?: NonNullable<Applied['wrapped']>;
  readonly auth?: JsonObject;
  readonly raw?: Uint8Array;
  readonly warnings?: readonly string[];
}

/** Decodes a CallResponse message. */
function callReply(reply: Message): ReadReply<JsonObject> {
  const data = bytesOf(reply, 'data_json');
  const auth = bytesOf(reply, 'auth_json');
  const raw = bytesOf(reply, 'raw');
  const wrapped = bytesOf(reply, 'wrap_info_json');
  return {
    data: data.length === 0 ? {} : JSON.parse(data.toString('utf8')),
    ...(auth.length === 0 ? {} : { auth: JSON.parse(auth.toString('utf8')) }),
    ...(raw.length === 0 ? {} : { raw }),
    ...(wrapped.length === 0 ? {} : { wrapped: wrappedOf(JSON.parse(wrapped.toString('utf8'))) }),
    ...leaseOf(reply),
    ...warningsOf(reply),
  };
}

function leaseOf(reply: Message): Pick<ReadReply<JsonObject>, 'lease'> {
  const id = textOf(reply, 'lease_id');
  if (id === '') return {};
  return { lease: { id, durationSeconds: Number(reply['lease_duration']), isRenewable: reply['renewable'] === true } };
}

/** Decodes an IssueCertificateResponse message. */
function certificateReply(reply: Message): ReadReply<IssuedCertificate> {
  return {
    data: {
      certificate: textOf(reply, 'certificate'),
      issuing_ca: textOf(reply, 'issuing_ca'),
      ca_chain: textsOf(reply, 'ca_chain'),
      private_key: textOf(reply, 'private_key'),
      private_key_type: textOf(reply, 'private_key_type'),
      serial_number: textOf(reply, 'serial_number'),
      expiration: Number(reply['expiration']),
    },
    ...warningsOf(reply),
  };
}

// These casts are safe: the protos are loaded with defaults, so every field is present.
const bytesOf = (reply: Message, field: string): Buffer => reply[field] as Buffer;
const textOf = (reply: Message, field: string): string => reply[field] as string;
const textsOf = (reply: Message, field: string): readonly string[] => reply[field] as readonly string[];

function warningsOf(reply: Message): { readonly warnings?: readonly string[] } {
  const warnings = textsOf(reply, 'warnings');
  return warnings.length === 0 ? {} : { warnings };
}

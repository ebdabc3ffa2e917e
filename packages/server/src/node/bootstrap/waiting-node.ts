import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, parseFields, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { pem } from '@lockstep/x509/pem';
import type { KeptListener, KeptNodeConfig } from '../config.ts';
import type { DoorReply, DoorRequest } from '../../request/door.ts';
import { openGrpcDoor } from '../../listeners/grpc/grpc-door.ts';
import { openHttpDoor } from '../../listeners/http/http-door.ts';
import { errorReplyOf } from '../../request/reply-shape.ts';
import { faultFields, type Log } from '../../telemetry/log.ts';
import { apiLevel, version } from '../../version.ts';
import { newNodeKey, selfSignedCertificate } from '../../features/cluster/authority.ts';
import { questionField } from '../../features/cluster/auto-join/answer-gatherer.ts';
import { openQuestion, sealAnswer } from '../../features/cluster/auto-join/gathering.ts';
import { hostsOf } from '../../features/cluster/hosts.ts';
import { joinCluster } from './join-cluster.ts';
import { decodeJoinToken, type JoinToken } from '../../features/cluster/join-token.ts';
import type { NodeIdentity } from './node-identity.ts';
import { whyNoPost } from '../../features/cluster/pinned-request.ts';

interface Waiting {
  readonly config: KeptNodeConfig;
  readonly log: Log;
  readonly wallMs: () => number;
  readonly signal: AbortSignal;
  /** The join attempt in progress. Only one may run at a time. */
  underWay: Promise<NodeIdentity> | undefined;
  readonly joined: (identity: NodeIdentity) => void;
}

/**
 * Runs temporary listeners on a node that has no cluster yet. They report its status and accept a join token. Resolves
 * with the node's identity once it has joined and the listeners are closed.
 */
export async function waitForToken(
  config: KeptNodeConfig,
  of: { readonly log: Log; readonly wallMs: () => number; readonly signal: AbortSignal },
): Promise<NodeIdentity> {
  const { log, wallMs, signal } = of;
  await using opened = new AsyncDisposableStack();
  const joined = Promise.withResolvers<NodeIdentity>();
  // Avoid an unhandled rejection if a listener fails to open and the promise is never awaited.
  joined.promise.catch(() => {});
  signal.addEventListener('abort', () => joined.reject(new LockstepError('unavailable', 'the node is stopping')), {
    once: true,
  });
  const waiting: Waiting = { config, log, wallMs, signal, underWay: undefined, joined: joined.resolve };
  const common = {
    handle: (request: DoorRequest) => answer(waiting, request),
    onRefused: ({ refusal }: { readonly refusal: DoorReply & { readonly kind: 'error' } }) => Promise.resolve(refusal),
    onFault: (fault: unknown, requestId: string): void =>
      log.error('door-fault', { request: requestId, ...faultFields(fault) }),
  };
  const passing = await passingTls(config, wallMs());
  const { requiresTls13 } = config.http;
  const http = await openHttpDoor({ ...common, ...listenerOf(config.http, passing), requiresTls13 });
  opened.defer(() => http.close());
  const grpc = await openGrpcDoor({
    ...common,
    ...listenerOf(config.grpc, passing),
    isServing: () => false,
    nowMs: wallMs,
  });
  opened.defer(() => grpc.close());
  return await joined.promise;
}

type Tls = { readonly cert: string; readonly key: string };

/**
 * Creates a self-signed certificate for use until the node has joined. It does not authenticate the node, so the
 * operator who sends a token must trust the address.
 */
async function passingTls({ name, advertised }: KeptNodeConfig, nowMs: number): Promise<Tls> {
  const random = (size: number): Buffer => randomBytes(size);
  const key = await newNodeKey(random);
  const certificate = selfSignedCertificate(key, { name, hosts: hostsOf(advertised), nowMs, random });
  return { cert: pem('CERTIFICATE', certificate), key: pem('PRIVATE KEY', key.pkcs8) };
}

function listenerOf(
  { host, port, tls }: KeptListener,
  passing: Tls,
): { readonly host: string; readonly port: number; readonly tls: Tls | undefined } {
  if (tls === 'node-certificate') return { host, port, tls: passing };
  return { host, port, tls: tls === undefined ? undefined : { cert: tls.certPem, key: tls.keyPem } };
}

const notJoined = 'this node has not joined a cluster yet: send it a join token (lockstep cluster join)';

async function answer(waiting: Waiting, request: DoorRequest): Promise<DoorReply> {
  try {
    switch (`${request.operation} ${request.path}`) {
      case 'read sys/health':
        return { kind: 'flat', status: 501, body: { ...about(), standby: true, standing: 'waiting' } };
      case 'read sys/seal-status':
        return {
          kind: 'flat',
          status: 200,
          body: { type: waiting.config.seals[0]?.type ?? 'shamir', ...about(), storage_type: 'raft' },
        };
      case 'read sys/init':
        return { kind: 'flat', status: 200, body: { initialized: false } };
      case 'write sys/cluster/gather':
        return answerWaiting(waiting, request);
      case 'write sys/cluster/join':
      case 'write sys/storage/raft/join':
        return await join(waiting, request);
      default:
        throw new LockstepError('not-initialized', notJoined);
    }
  } catch (error) {
    const refusal = errorReplyOf(error);
    if (refusal.code === 'internal') waiting.log.error('request-fault', faultFields(error));
    return refusal;
  }
}

function about(): JsonObject {
  return { initialized: false, sealed: true, version: apiLevel, build_version: version };
}

const joinFields = {
  token: textField({ description: 'A join token', required: true, max: 16_384 }),
  dry_run: booleanField({ description: 'Only check whether the members in the token are reachable', default: false }),
};

async function join(waiting: Waiting, { data, requestId }: DoorRequest): Promise<DoorReply> {
  const vaults = ['leader_api_addr', 'leader_ca_cert', 'auto_join', 'retry'].filter((name) => data[name] !== undefined);
  if (vaults.length > 0)
    throw new LockstepError(
      'invalid-input',
      `${vaults.join(', ')} can't be given: a node joins by the token of an invitation (lockstep cluster invite), as "token"`,
    );
  if (waiting.config.gathering !== undefined)
    throw new LockstepError(
      'failed-precondition',
      'this node joins the others that its configuration names under "gather"; to join by a token, start it with join_token_file',
    );
  const { token: given, dry_run: isDryRun } = parseFields(joinFields, data).values;
  const token = decodeJoinToken(given);
  if (isDryRun) return replyTo(requestId, await tryToken(token));
  if (waiting.underWay !== undefined)
    throw new LockstepError('failed-precondition', 'a join is already in progress on this node: wait for it to finish');
  const { config, log, wallMs, signal } = waiting;
  waiting.underWay = joinCluster(token, { config, log, wallMs, signal });
  try {
    const identity = await waiting.underWay;
    // Defer, so that the response is sent before the listeners close.
    setImmediate(() => waiting.joined(identity));
    const body = { joined: true, node: String(identity.node), cluster_id: identity.clusterId };
    return replyTo(requestId, body);
  } finally {
    waiting.underWay = undefined;
  }
}

/** Replies to an auto-join request that this node has no cluster, which allows the first node to bootstrap one. */
function answerWaiting({ config: { gathering, advertised } }: Waiting, { data, requestId }: DoorRequest): DoorReply {
  if (gathering === undefined) throw new LockstepError('not-initialized', notJoined);
  const { question } = parseFields({ question: questionField }, data).values;
  const { nonce } = openQuestion(gathering.keys, question);
  return replyTo(requestId, {
    answer: sealAnswer(gathering.keys, {
      nonce,
      answer: { is: 'waiting', address: advertised.api },
      random: randomBytes,
    }),
  });
}

/** Reports the token's cluster and which of its members are reachable, without joining. */
async function tryToken({ clusterId, pin, addresses, expiresMs }: JoinToken): Promise<JsonObject> {
  const whys = await Promise.all(addresses.map((address) => whyNoPost({ address, pin })));
  return {
    dry_run: true,
    cluster_id: clusterId,
    expires_at: new Date(expiresMs).toISOString(),
    allowed: whys.includes(undefined),
    members: addresses.map((address, at) => ({ address, reachable: whys[at] === undefined, reason: whys[at] ?? '' })),
  };
}

function replyTo(requestId: string, data: JsonObject): DoorReply {
  return { kind: 'reply', requestId, reply: { data } };
}

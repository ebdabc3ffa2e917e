import { createPrivateKey, createPublicKey, randomBytes } from 'node:crypto';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import { LockstepError } from '@lockstep/contract/errors';
import { newestFactVersion, rc1FactVersion } from '@lockstep/contract/fact-version';
import { isObject } from '@lockstep/contract/fields';
import { NodeId } from '@lockstep/contract/ids';
import { encodePem } from '@lockstep/contract/pem';
import type { DynamicMembershipConfig, MemberConfig } from '../config/config.ts';
import type { Logger } from '../../telemetry/log.ts';
import { generateNodeKey, createNodeCsr } from '../../features/cluster/members/cluster-ca.ts';
import { generateIncarnation } from './bootstrap-cluster.ts';
import {
  type JoiningNodeIdentity,
  deriveJoinKey,
  computeJoinProof,
  type JoinToken,
} from '../../features/cluster/members/join-token.ts';
import { NodeIdentityStore, type NodeIdentity } from './node-identity.ts';
import { pause } from '../../features/cluster/members/pause.ts';
import { type JoinHttpResponse, postWithPinnedCa } from '../../features/cluster/members/pinned-request.ts';
import { generateNodeId } from '../../features/cluster/members/node-id.ts';

/** Initial and maximum delay of the exponential backoff between join attempts. */
const joinRetryDelayMsMin = 200;
const joinRetryDelayMsMax = 5_000;

/**
 * Joins a cluster with a join token. Generates the node key, tries each member until one admits this node, and durably
 * stores the identity.
 *
 * @throws {LockstepError} `denied` if a member rejects the node, or `unavailable` if the token expires before any
 * member is reached.
 */
export async function joinCluster(
  token: JoinToken,
  options: {
    readonly config: DynamicMembershipConfig;
    readonly signal: AbortSignal;
    readonly log: Logger;
    readonly wallMs: () => number;
    /** Only tests replace it. */
    readonly postToMember?: typeof postWithPinnedCa;
  },
): Promise<NodeIdentity> {
  const { config, log, wallMs } = options;
  const folder = new NodeIdentityStore(config.dataDirectory);
  const { claim, csr } = await loadOrCreatePendingIdentity(folder, config.name);
  const joinClaim: JoiningNodeIdentity = {
    inviteId: token.inviteId,
    csr,
    ...claim,
    name: config.name,
    peerAddress: config.advertised.peer,
    apiAddress: config.advertised.api,
    grpcAddress: config.advertised.grpc,
  };
  for (let retries = 0; ; retries++) {
    for (const address of token.addresses) {
      try {
        const admission = await requestAdmission(address, token, joinClaim, options.postToMember);
        const identity = { clusterId: token.clusterId, ...claim, isBootstrapNode: false, members: admission.members };
        await folder.writeIdentity(identity, admission);
        log.info('joined', { by: address, id: claim.node });
        return identity;
      } catch (error) {
        if (!(error instanceof LockstepError) || !isRetryable(error)) throw error;
        log.warn('join-refused', { by: address, reason: error.message });
      }
    }
    if (wallMs() > token.expiresMs)
      throw new LockstepError(
        'unavailable',
        'the join token expired before any member could be reached: create a new one',
      );
    await pause(computeBackoffMs(retries, joinRetryDelayMsMin, joinRetryDelayMsMax));
    options.signal.throwIfAborted();
  }
}

/** Returns true if the join may succeed with another member or on a later attempt. */
function isRetryable({ code }: LockstepError): boolean {
  return code === 'unavailable';
}

/**
 * Returns the node's id and CSR. The id and private key are generated once and stored. Retries must reuse them, because
 * a join token admits only one node.
 */
export async function loadOrCreatePendingIdentity(
  folder: NodeIdentityStore,
  name: string,
): Promise<{ readonly claim: { readonly node: NodeId; readonly incarnation: number }; readonly csr: Buffer }> {
  const storedClaim = folder.readClaim();
  const keyPem = folder.readKey();
  if (storedClaim !== undefined && keyPem !== undefined)
    return { claim: storedClaim, csr: createNodeCsr(parseKeyPair(keyPem), name) };
  const key = await generateNodeKey((size) => randomBytes(size));
  const claim = { node: generateNodeId(), incarnation: generateIncarnation() };
  await folder.writeClaim(claim, encodePem('PRIVATE KEY', key.pkcs8));
  return { claim, csr: createNodeCsr({ spki: key.publicKey.spki, pkcs8: key.pkcs8 }, name) };
}

function parseKeyPair(keyPem: string): { readonly spki: Buffer; readonly pkcs8: Buffer } {
  const key = createPrivateKey(keyPem);
  return {
    spki: createPublicKey(key).export({ type: 'spki', format: 'der' }),
    pkcs8: key.export({ type: 'pkcs8', format: 'der' }),
  };
}

interface Admission {
  readonly certificatePem: string;
  readonly authorityPem: string;
  readonly members: readonly MemberConfig[];
}

async function requestAdmission(
  address: string,
  token: JoinToken,
  claim: JoiningNodeIdentity,
  post = postWithPinnedCa,
): Promise<Admission> {
  const proof = computeJoinProof(deriveJoinKey(token.secret), token.clusterId, claim);
  const response = await post(
    { address, pin: token.pin, path: 'sys/cluster/admit' },
    {
      invite: claim.inviteId,
      csr: Buffer.from(claim.csr).toString('base64'),
      proof: proof.toString('base64'),
      node: claim.node,
      incarnation: claim.incarnation,
      name: claim.name,
      peer_address: claim.peerAddress,
      api_address: claim.apiAddress,
      grpc_address: claim.grpcAddress,
      fact_version: newestFactVersion,
    },
  );
  if (response.status !== 200) throw toJoinError(address, response);
  const { data } = response.body;
  if (!isObject(data)) throw invalidResponseError(address);
  const { certificate, ca, members, fact_version: factVersion } = data;
  if (typeof certificate !== 'string' || typeof ca !== 'string' || !Array.isArray(members))
    throw invalidResponseError(address);
  if (factVersion === rc1FactVersion)
    throw new LockstepError(
      'failed-precondition',
      `the cluster at ${address} has not finished its move from 0.1.0-rc.1: remove ${claim.name} from its members, and finish the move with 0.1.0-rc.2 first`,
    );
  if (typeof factVersion !== 'number' || factVersion < rc1FactVersion)
    throw new LockstepError(
      'failed-precondition',
      `the cluster at ${address} uses a fact version below ${rc1FactVersion + 1}, which this build cannot read: join with the build that its members run, or remove ${claim.name} from its members`,
    );
  return {
    certificatePem: certificate,
    authorityPem: ca,
    members: members.map((member: unknown) => parseMember(member, address)),
  };
}

/**
 * Converts a failed join response to an error. Statuses 400, 403, 404 and 405 are permanent failures. All others can be
 * retried.
 */
function toJoinError(address: string, { status, body }: JoinHttpResponse): LockstepError {
  const errors: unknown = body['errors'];
  const text = Array.isArray(errors) ? errors.map(String).join('; ') : `status ${status}`;
  const isFinal = status === 400 || status === 403 || status === 404 || status === 405;
  return new LockstepError(
    isFinal ? 'denied' : 'unavailable',
    `the member at ${address} rejected the join request: ${text}`,
  );
}

function parseMember(value: unknown, address: string): MemberConfig {
  if (!isObject(value)) throw invalidResponseError(address);
  const text = (name: string): string => {
    const input = value[name];
    if (typeof input !== 'string') throw invalidResponseError(address);
    return input;
  };
  const id = value['id'];
  if (typeof id !== 'number' || !Number.isSafeInteger(id) || id < 1) throw invalidResponseError(address);
  return {
    id: NodeId(id),
    name: text('name'),
    peerAddress: text('peer_address'),
    pin: text('pin'),
    apiAddress: text('api_address'),
    grpcAddress: text('grpc_address'),
  };
}

function invalidResponseError(address: string): LockstepError {
  return new LockstepError('unavailable', `the member at ${address} returned an invalid join response`);
}

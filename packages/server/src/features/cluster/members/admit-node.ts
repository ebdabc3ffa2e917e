import { timingSafeEqual } from 'node:crypto';
import type { Call, Decision, Expectation } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { NodeId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { computeKeyPin } from '@lockstep/core/peers/peer-pin';
import type { ConsensusNode } from '@lockstep/core/node-options';
import { findMemberById } from '@lockstep/core/raft/member-list';
import type { Member, Membership } from '@lockstep/core/raft/types';
import { readClusterCa, readInvite } from '@lockstep/engine-system/cluster-state';
import { inviteStorageKey } from '@lockstep/engine-system/keys';
import type { StoredInvite, SystemFact } from '@lockstep/engine-system/facts.generated';
import { encodePem } from '@lockstep/contract/pem';
import { verifyCsrDer } from '@lockstep/x509/verify-csr';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import { requireClassicalKey } from '@lockstep/x509/public-key';
import { requestDeadlineMs } from '../../../limits.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import type { TokenVerifier } from '../../../request/runtime-interfaces.ts';
import {
  findPredecessor,
  formatAutoJoinNote,
  type ReplacementDependencies,
  replaceMember,
} from './auto-join/replace-member.ts';
import { fetchMembers, requestMembershipChange } from './leader-requests.ts';
import { issueNodeCertificate } from './cluster-ca.ts';
import type { JoinRateLimiter } from './join-rate-limiter.ts';
import { listAdvertisedHosts } from './hosts.ts';
import { findInviteEnd, getInviteExpiryMs } from './invite-validity.ts';
import { type JoiningNodeIdentity, computeJoinProof } from './join-token.ts';

/** Maximum length of a member's name, the same as a DNS label. */
const nodeNameLengthMax = 63;

export interface AdmitNodeDependencies extends ReplacementDependencies {
  readonly consensus: ConsensusNode;
  readonly failedJoins: JoinRateLimiter;
  readonly clusterId: string;
  readonly runtime: TokenVerifier & Pick<Runtime, 'confirmRead'>;
  /** Commits facts and resolves once this node has applied them. Rejects, changing nothing, if a precondition fails. */
  readonly record: (facts: readonly SystemFact[], expects: readonly Expectation[]) => Promise<void>;
}

export interface AdmitNodeRequestFields {
  readonly invite: string;
  /** Base64-encoded DER certificate signing request. */
  readonly csr: string;
  /** Base64-encoded HMAC that proves knowledge of the join token's secret. */
  readonly proof: string;
  readonly node: number;
  readonly incarnation: number;
  readonly name: string;
  readonly peer_address: string;
  readonly api_address: string;
  readonly grpc_address: string;
  readonly fact_version: number;
}

/**
 * Adds a joining node as a Raft learner. The node authenticates with the secret of its join token, not with an API
 * token.
 *
 * The join token is first bound to the node's id and public key, so that only this node can retry with it.
 * A retry needs a valid join token too, and obtains a certificate only for the names in the node's member record.
 */
export async function admitNode(
  call: Call,
  deps: AdmitNodeDependencies,
  fields: AdmitNodeRequestFields,
): Promise<Decision<never>> {
  const claim = parseJoinClaim(fields);
  const found = readInvite(call.state, claim.inviteId);
  const isProven = isValidJoinProof(deps.clusterId, { claim, found, proof: Buffer.from(fields.proof, 'base64') });
  if (!isProven || found === undefined) {
    deps.failedJoins.recordFailure(call.from?.address ?? '', call.now);
    throw invalidInvitationError();
  }
  const end = findInviteEnd(deps.runtime, call, found);
  if (end !== undefined) throw endedInvitationError(end);
  requireExpiryOutsideStep(call, getInviteExpiryMs(found));
  if (fields.fact_version < call.factVersion)
    throw new LockstepError(
      'failed-precondition',
      `the node's build supports fact version ${fields.fact_version}, but this cluster uses version ${call.factVersion}: install the build that its members run`,
    );
  const csr = verifyCsrDer(claim.csr);
  const authority = readClusterCa(call.state);
  if (authority === undefined) throw invalidInvitationError();
  const certificate = issueNodeCertificate(authority, {
    publicKey: requireClassicalKey(csr.publicKey, 'csr'),
    name: claim.name,
    hosts: listAdvertisedHosts({ peer: claim.peerAddress, api: claim.apiAddress, grpc: claim.grpcAddress }),
    nowMs: call.now,
    random: call.random,
  });
  const member = buildMember(claim, computeKeyPin(certificate));
  const { membership } = await fetchMembers(deps.consensus);
  const existing = findMemberById(membership, member.node);
  if (existing !== undefined) requireSameMember(existing, member);
  await consumeInvitation(call, deps, found, member);
  if (existing === undefined) await addLearner(call, deps, { invite: found, member, membership });
  const laterEnd = await checkInvitationAgain(call, deps, found.id);
  if (laterEnd !== undefined) {
    if (existing === undefined) await removeLearner(deps, member);
    throw endedInvitationError(laterEnd);
  }
  return {
    reply: {
      data: {
        cluster_id: deps.clusterId,
        fact_version: call.factVersion,
        certificate: encodePem('CERTIFICATE', certificate),
        ca: encodePem('CERTIFICATE', authority.certificate),
        members: await listPeers(deps.consensus, claim.node),
      },
    },
  };
}

/**
 * Verifies the join proof. An unknown invitation takes the same time and yields the same error as a bad proof, so
 * clients cannot probe for invitations.
 */
function isValidJoinProof(
  clusterId: string,
  options: { readonly claim: JoiningNodeIdentity; readonly found: StoredInvite | undefined; readonly proof: Buffer },
): boolean {
  const expected = computeJoinProof(options.found?.key ?? Buffer.alloc(32), clusterId, options.claim);
  return options.proof.length === expected.length && timingSafeEqual(options.proof, expected);
}

function invalidInvitationError(): LockstepError {
  return new LockstepError('denied', 'the invitation is not known, or the proof does not belong to it');
}

function endedInvitationError(reason: string): LockstepError {
  return new LockstepError('denied', `${reason}; create a new one with lockstep cluster invite`);
}

/** Throws `failed-precondition` unless a member repeats its request, as it does if it has not received the response. */
function requireSameMember(existing: Member, claimed: Member): void {
  const refuse = (difference: string): LockstepError =>
    new LockstepError(
      'failed-precondition',
      `node ${existing.node} is a member already, with another ${difference}; remove it, and join with an empty data directory`,
    );
  if (existing.pin !== claimed.pin || existing.incarnation !== claimed.incarnation) throw refuse('key or disk');
  const names = ['name', 'peerAddress', 'apiAddress', 'grpcAddress'] as const;
  if (names.some((field) => existing[field] !== claimed[field])) throw refuse('name or address');
}

async function consumeInvitation(
  call: Call,
  deps: AdmitNodeDependencies,
  invite: StoredInvite,
  { node, pin }: Member,
): Promise<void> {
  if (invite.use !== undefined) {
    if (invite.use.node === node && invite.use.pin === pin) return;
    throw new LockstepError('denied', 'the invitation was used by another node: each is for one');
  }
  const key = inviteStorageKey(invite.id);
  await deps.record(
    [{ type: 'inviteUsed', id: invite.id, node, pin }],
    [{ kind: 'unchanged', key, version: call.state.version(key) }],
  );
}

/** Adds the learner. With an invitation of auto-join, it may replace the member that has the same address. */
async function addLearner(
  call: Call,
  deps: AdmitNodeDependencies,
  options: { readonly invite: StoredInvite; readonly member: Member; readonly membership: Membership },
): Promise<void> {
  const { invite, member, membership } = options;
  const old = findPredecessor(membership, member.node, member.apiAddress);
  if (old === undefined || invite.note !== formatAutoJoinNote(member.apiAddress)) {
    await requestMembershipChange(deps.consensus, {
      steps: [{ kind: 'add-learner', node: member.node }],
      members: [member],
    });
    return;
  }
  await replaceMember(call, deps, old, member);
  await deps.record([{ type: 'memberIntentSet', node: old.node, isVoter: false, isRemoved: true }], []);
}

/**
 * Returns why an invitation has ended by now, if it has. A membership change is not a transaction, and so cannot expect
 * that the invitation is still valid.
 */
async function checkInvitationAgain(
  { state, cluster }: Call,
  { runtime }: AdmitNodeDependencies,
  inviteId: string,
): Promise<string | undefined> {
  const now = await runtime.confirmRead(performance.now() + requestDeadlineMs);
  const invite = readInvite(state, inviteId);
  return invite === undefined ? 'the invitation was revoked' : findInviteEnd(runtime, { state, cluster, now }, invite);
}

async function removeLearner({ consensus, record }: AdmitNodeDependencies, { node }: Member): Promise<void> {
  await requestMembershipChange(consensus, { steps: [{ kind: 'remove', node }], members: [] });
  await record([{ type: 'memberIntentSet', node, isVoter: false, isRemoved: true }], []);
}

/**
 * Lists the voters and the proven learners for a joining node.
 * The node cannot verify its first Raft snapshot, and accepts it from any of them.
 */
async function listPeers(consensus: ConsensusNode, joiningNode: number): Promise<JsonObject[]> {
  const { membership } = await fetchMembers(consensus);
  const isTrusted = (node: NodeId): boolean =>
    !membership.learners.includes(node) || consensus.problems.hasEverProvenKeys(node);
  return (membership.memberList?.members ?? [])
    .filter(({ node }) => node !== joiningNode && isTrusted(node))
    .map(({ node, name, peerAddress, apiAddress, grpcAddress, pin }) => ({
      id: node,
      name,
      peer_address: peerAddress,
      api_address: apiAddress,
      grpc_address: grpcAddress,
      pin,
    }));
}

function buildMember(claim: JoiningNodeIdentity, pin: string): Member {
  const { node, incarnation, name, peerAddress, apiAddress, grpcAddress } = claim;
  return { node: NodeId(node), incarnation, name, peerAddress, apiAddress, grpcAddress, pin };
}

function parseJoinClaim(fields: AdmitNodeRequestFields): JoiningNodeIdentity {
  const { peer_address: peerAddress, api_address: apiAddress, grpc_address: grpcAddress, name } = fields;
  const hostAndPort = /^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9._-]+):\d{1,5}$/;
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name) || name.length > nodeNameLengthMax)
    throw fieldError('name', `must be at most ${nodeNameLengthMax} letters, digits, dots, dashes and underscores`);
  if (!hostAndPort.test(peerAddress)) throw fieldError('peer_address', 'must be host:port');
  if (!hostAndPort.test(grpcAddress)) throw fieldError('grpc_address', 'must be host:port');
  if (!/^https?:\/\//.test(apiAddress) || !hostAndPort.test(apiAddress.replace(/^https?:\/\//, '')))
    throw fieldError('api_address', 'must be a URL such as https://host:8200');
  return {
    inviteId: fields.invite,
    csr: Buffer.from(fields.csr, 'base64'),
    node: fields.node,
    incarnation: fields.incarnation,
    name,
    peerAddress,
    apiAddress,
    grpcAddress,
  };
}

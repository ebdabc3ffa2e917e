import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import {
  booleanField,
  durationField,
  type FieldSpec,
  integerField,
  textField,
  refuseNulls,
} from '@lockstep/contract/fields';
import type { StateMachine } from '@lockstep/core/port';
import { readInvite } from '@lockstep/engine-system/cluster-state';
import type { ClusterCa, SystemFact } from '@lockstep/engine-system/facts.generated';
import { listProvenMembers } from '../../../request/proven-members.ts';
import { deriveRejoinKeys } from './auto-join/rejoin-keys.ts';
import { admitNode, type AdmitNodeDependencies } from './admit-node.ts';
import { fetchMembers } from './leader-requests.ts';
import { generateClusterCa } from './cluster-ca.ts';
import type { MembershipChangeDependencies } from './change-members.ts';
import { JoinRateLimiter } from './join-rate-limiter.ts';
import { handleAutoJoinRequest, autoJoinRequestField } from './auto-join/handle-auto-join.ts';
import type { AutoJoinConfig } from './auto-join/protocol.ts';
import { createInvitation, type InviteDependencies, listInvitations } from './invite.ts';

/** Default lifetime of a join invitation: long enough to set up a machine. */
const defaultInviteTtlSeconds = 3_600;
const inviteTtlSecondsMax = 7 * 86_400;

export interface JoinRouteDependencies extends Omit<AdmitNodeDependencies, 'failedJoins' | 'rules'> {
  readonly rules: () => MembershipChangeDependencies['rules'];
  /** Returns the CA that this node created at bootstrap, while its key is still on the local disk. */
  readonly readBootstrapCa: () => ClusterCa | undefined;
  readonly autoJoin?: AutoJoinConfig | undefined;
  readonly memberSealer: StateMachine['memberSealer'];
}

const route = createRouteFactory<SystemFact>();

/** Returns the routes for inviting and admitting nodes. */
export function joinRoutes(options: JoinRouteDependencies): readonly Route<SystemFact>[] {
  return [...inviteRoutes(options), admitRoute(options), autoJoinRoute(options), ...alreadyJoinedRoutes()];
}

async function loadInviteDependencies(options: JoinRouteDependencies): Promise<InviteDependencies> {
  return {
    clusterId: options.clusterId,
    runtime: options.runtime,
    view: await fetchMembers(options.consensus),
    provenMembers: listProvenMembers(options.consensus),
    rules: options.rules(),
    loadOrGenerateCa: async ({ random, now: nowMs }) =>
      options.readBootstrapCa() ?? (await generateClusterCa({ clusterId: options.clusterId, random, nowMs })),
  };
}

function inviteRoutes(options: JoinRouteDependencies): readonly Route<SystemFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      path: 'cluster/invite',
      issues: 'join-token',
      rejectsUnknownFields: true,
      summary: "Create a single-use join token, which is returned only once and ends with the caller's token",
      needsSudo: true,
      fields: refuseNulls({
        ttl: durationField({
          description: 'Lifetime of the invitation (at most one week)',
          default: defaultInviteTtlSeconds,
        }),
        note: textField({ description: 'Free-form note for operators', default: '', max: 256 }),
        non_voter: booleanField({ description: 'Keep the node as a non-voting learner', default: false }),
        dry_run: booleanField({
          description: 'Report the effect on the quorum without making changes',
          default: false,
        }),
      }),
      handle: async (call, fields) => {
        if (fields.ttl < 1 || fields.ttl > inviteTtlSecondsMax)
          throw fieldError('ttl', `must be from 1 to ${inviteTtlSecondsMax} seconds`);
        return await createInvitation(call, await loadInviteDependencies(options), fields);
      },
    }),
    route.harmless({
      operation: 'list',
      path: 'cluster/invites',
      summary: 'List used and unused invitations',
      needsSudo: true,
      fields: {},
      handle: (call) => listInvitations(call, options.runtime),
    }),
    route.reviewed({
      operation: 'delete',
      path: 'cluster/invites/:id',
      summary: 'Revoke an invitation',
      needsSudo: true,
      fields: { id: textField({ description: 'Id of the invitation', required: true, max: 64 }) },
      handle: (call, { id }) => {
        if (readInvite(call.state, id) === undefined)
          throw new LockstepError('not-found', `there is no invitation "${id}"`);
        return { facts: [{ type: 'invitesDeleted', ids: [id] }], reply: {} };
      },
    }),
  ];
}

function admitRoute(options: JoinRouteDependencies): Route<SystemFact> {
  const deps = { ...options, failedJoins: new JoinRateLimiter() };
  const address = (description: string): FieldSpec<string> => textField({ description, required: true, max: 300 });
  return route.reviewed({
    operation: 'write',
    path: 'cluster/admit',
    summary: 'Admit an invited node, authenticated by the secret of its join token',
    isPublic: true,
    provesCredential: true,
    fields: {
      invite: textField({ description: 'Id of the invitation', required: true, max: 64 }),
      csr: textField({ description: 'Certificate request (PKCS #10), DER in base64', required: true, max: 16_384 }),
      proof: textField({
        description: 'Base64-encoded HMAC of the request, keyed by the join token',
        required: true,
        max: 64,
      }),
      node: integerField({ description: 'Id generated by the joining node', required: true, min: 1 }),
      incarnation: integerField({
        description: "Random number that identifies the node's data directory",
        required: true,
        min: 1,
      }),
      name: textField({ description: 'Name of the node', required: true, max: 64 }),
      peer_address: address("Address of the node's peer listener (host:port)"),
      api_address: address("URL of the node's HTTP listener"),
      grpc_address: address("Address of the node's gRPC listener (host:port)"),
      fact_version: integerField({ description: 'Newest fact version that the node supports', default: 1 }),
    },
    handle: async (call, fields) => await admitNode(call, { ...deps, rules: options.rules() }, fields),
  });
}

function autoJoinRoute(options: JoinRouteDependencies): Route<SystemFact> {
  const failedJoins = new JoinRateLimiter();
  return route.reviewed({
    operation: 'write',
    path: 'cluster/gather',
    summary: 'Request an invitation with the shared auto-join secret',
    isPublic: true,
    fields: {
      question: autoJoinRequestField,
      rejoin: booleanField({
        description: "The node was excluded by a promotion, and uses the cluster's keys instead of the secret",
        default: false,
      }),
    },
    handle: async (call, { question, rejoin: isRejoin }) => {
      const autoJoin = isRejoin ? { keys: deriveRejoinKeys(options.memberSealer()) } : options.autoJoin;
      const dependencies = { ...options, ...(await loadInviteDependencies(options)), autoJoin, isRejoin, failedJoins };
      return await handleAutoJoinRequest(call, dependencies, question);
    },
  });
}

/** Returns routes that reject requests to join a cluster, because this node already belongs to one. */
function alreadyJoinedRoutes(): readonly Route<SystemFact>[] {
  return (['cluster/join', 'storage/raft/join'] as const).map((path) =>
    route.reviewed({
      operation: 'write',
      path,
      summary: 'Join a cluster with a join token (only on a node that has no cluster yet)',
      fields: {},
      isPublic: true,
      handle: () => {
        throw new LockstepError('failed-precondition', 'this node is a member of its cluster already');
      },
    }),
  );
}

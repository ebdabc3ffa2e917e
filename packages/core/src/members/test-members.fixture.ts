import { NodeId } from '@lockstep/contract/ids';
import type { MembershipOutcome, MembershipRequest, MembersQueryOutcome, LeaderTransferOutcome } from '../port.ts';
import type { Member, Membership, MembershipStep } from '../raft/types.ts';
import { type TestNode, TestNodes, type TestNodeOptions } from '../test-nodes.fixture.ts';

/* Fixtures for membership tests. */

export const buildPromoteStep = (node: number): MembershipStep => ({ kind: 'add-voter', node: NodeId(node) });
export const buildAddLearnerStep = (node: number): MembershipStep => ({ kind: 'add-learner', node: NodeId(node) });
export const buildRemoveStep = (node: number): MembershipStep => ({ kind: 'remove', node: NodeId(node) });
export const buildUpdateStep = (node: number): MembershipStep => ({ kind: 'update', node: NodeId(node) });

/** Returns the ID of a test node's original disk. */
export const getTestIncarnation = (node: number): number => 100 + node;

export function buildMember(node: number, changes: Partial<Member> = {}): Member {
  const texts = { name: `n${node}`, peerAddress: `n${node}:1`, apiAddress: '', grpcAddress: '', pin: `pin${node}` };
  return { node: NodeId(node), incarnation: getTestIncarnation(node), ...texts, ...changes };
}

/** Starts `count` nodes and waits until a leader is elected and has recorded every node's incarnation. */
export function startTestCluster(count: number, options: TestNodeOptions = {}): TestNodes {
  const nodes = new TestNodes(0, options);
  const ids = Array.from({ length: count }, (_, at) => NodeId(at + 1));
  for (const id of ids) nodes.start(id, ids, { incarnation: getTestIncarnation(id) });
  nodes.leader();
  nodes.until(() => nodes.nodes.every(({ node }) => node.status().members.every(({ incarnation }) => incarnation > 0)));
  return nodes;
}

/** Starts a node, adds it as a learner and waits until it has caught up. */
export function joinAsLearner(nodes: TestNodes, id: number, value: TestNodeOptions = {}): TestNode {
  const joiningNode = nodes.join(NodeId(id), { incarnation: getTestIncarnation(id), ...value });
  const outcome = runMembershipChange(nodes, nodes.leader(), {
    steps: [buildAddLearnerStep(id)],
    members: [buildMember(id)],
  });
  if (outcome.kind !== 'changed') throw new Error(JSON.stringify(outcome));
  waitForCatchUp(nodes, id);
  return joiningNode;
}

export function waitForCatchUp(nodes: TestNodes, id: number): void {
  nodes.until(() => {
    const { lastIndex } = nodes.leader().node.status().raft;
    const { raft, membership } = nodes.get(id).node.status();
    return membership.voters.length > 0 && raft.lastIndex === lastIndex && raft.commit === lastIndex;
  });
}

export function runMembershipChange(
  nodes: TestNodes,
  by: TestNode,
  request: Partial<MembershipRequest>,
): MembershipOutcome {
  const pending = startMembershipChange(by, request);
  nodes.until(() => pending.outcome !== undefined);
  if (pending.outcome === undefined) throw new Error('no outcome');
  return pending.outcome;
}

/** Requests a membership change without waiting. `outcome` is set on completion. */
export function startMembershipChange(
  by: TestNode,
  request: Partial<MembershipRequest>,
): { readonly outcome: MembershipOutcome | undefined } {
  const pending: { outcome: MembershipOutcome | undefined } = { outcome: undefined };
  by.node.changeMembership({ steps: [], members: [], ...request }, (outcome) => {
    pending.outcome = outcome;
  });
  return pending;
}

export function runLeaderTransfer(nodes: TestNodes, by: TestNode, to?: number): LeaderTransferOutcome {
  let outcome: LeaderTransferOutcome | undefined;
  by.node.requestLeaderTransfer(to === undefined ? undefined : NodeId(to), (value) => {
    outcome = value;
  });
  nodes.until(() => outcome !== undefined);
  if (outcome === undefined) throw new Error('no outcome');
  return outcome;
}

export function queryMembers(nodes: TestNodes, by: TestNode): MembersQueryOutcome {
  let outcome: MembersQueryOutcome | undefined;
  by.node.members((value) => {
    outcome = value;
  });
  nodes.until(() => outcome !== undefined);
  if (outcome === undefined) throw new Error('no outcome');
  return outcome;
}

export function getNodeMembership(node: TestNode): Pick<Membership, 'voters' | 'learners' | 'votersOutgoing'> {
  const { voters, learners, votersOutgoing } = node.node.status().membership;
  return { voters, learners, votersOutgoing };
}

/** Proposes a transaction and waits until node `by` has applied it. */
export function writeAndWait(nodes: TestNodes, by: TestNode, text: string): void {
  let isAppended = false;
  by.node.propose(Buffer.from(text), (outcome) => {
    isAppended = outcome.kind === 'appended';
  });
  nodes.until(() => isAppended && by.machine.texts.some((applied) => applied.includes(text)));
}

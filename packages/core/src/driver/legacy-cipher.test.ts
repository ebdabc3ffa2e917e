// Key proofs in the cipher of 0.1.0-rc.2. See the second rule of "Joining the cluster" in SECURITY.md.
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { statusReportIntervalMs } from '../limits.ts';
import {
  buildAddLearnerStep,
  buildMember,
  buildPromoteStep,
  getTestIncarnation,
  joinAsLearner,
  runLeaderTransfer,
  runMembershipChange,
  writeAndWait,
} from '../members/test-members.fixture.ts';
import { encodeMessages } from '../peers/peer-codec.ts';
import type { PeerMessage } from '../peers/peers.ts';
import type { PeerMessageCipher } from '../port.ts';
import { encodeMembershipChange } from '../raft/membership-codec.ts';
import { decodeText, type TestNode, TestNodes, TestStateMachine } from '../test-nodes.fixture.ts';

type RelayedRequest = Extract<PeerMessage, { kind: 'propose' | 'leader-request' }>;

const voters = [NodeId(1), NodeId(2), NodeId(3)];
const learner = NodeId(4);
const finish = 'upgrade finish';
const rc2Build = { supportedVersion: 13, program: '0.1.0-rc.2' };
const rc3Build = { supportedVersion: 14, program: '0.1.0-rc.3' };

/** Has the cipher of `TestStateMachine` as its legacy cipher, and retires it when it applies `finish`. */
function createUpgradedMachine(id: NodeId, machine: TestStateMachine = new TestStateMachine(id)): TestStateMachine {
  const findLegacyCipher = machine.memberSealer.bind(machine);
  const memberSealer = (): PeerMessageCipher | undefined => {
    const legacy = findLegacyCipher();
    if (legacy === undefined) return undefined;
    const bind = (data: Uint8Array): Uint8Array => Buffer.concat([Buffer.from('cluster'), data]);
    return {
      ...legacy,
      seal: (data, plaintext) => legacy.seal(bind(data), plaintext),
      open: (data, sealed) => legacy.open(bind(data), sealed),
      legacy: { ...legacy, replacedInVersion: 14 },
    };
  };
  const neededVersion = (): number => {
    if (machine.isStateCorrupt) return 0;
    return machine.texts.some((text) => text.includes(finish)) ? 14 : 13;
  };
  return Object.assign(machine, { memberSealer, neededVersion });
}

/** Starts three upgraded voters at fact version 13, and admits a learner that has no keys. */
function startUpgradedCluster(): TestNodes {
  const nodes = new TestNodes(0, { build: rc3Build });
  for (const id of voters) nodes.start(id, voters, { machine: createUpgradedMachine(id) });
  writeAndWait(nodes, nodes.leader(), 'first');
  runMembershipChange(nodes, nodes.leader(), {
    steps: [buildAddLearnerStep(learner)],
    members: [buildMember(learner)],
  });
  nodes.time.pass(3 * statusReportIntervalMs);
  return nodes;
}

/** Relays a restored copy's proof to `target`, followed by an entry in which the learner promotes herself. */
function relayProofAndPromote(nodes: TestNodes, target: TestNode): void {
  const send = (message: PeerMessage): void => nodes.network.forge(learner, target.id, message);
  const run = 77;
  const disk = { disk: 'ok', freeBytes: 9_000, stopBytes: 0, checkpoint: undefined, build: rc3Build } as const;
  const report = { run, sequence: 1, term: 0, lastIndex: 0, floor: 0, problems: [], ...disk };
  send({ kind: 'report', from: learner, report });

  const associatedData = Buffer.alloc(40);
  for (const [at, value] of [learner, target.id, run, 0, 1].entries())
    associatedData.writeBigUInt64BE(BigInt(value), at * 8);
  const cipher = target.machine.memberSealer()?.legacy ?? expect.unreachable();
  const sealed = cipher.seal(associatedData, new Uint8Array(0), 'first');
  send({ kind: 'sealed', from: learner, sequence: 1, about: 'key-proof', id: 0, sealed });

  const { term, lastIndex: prevIndex, lastTerm: prevTerm } = target.node.status().raft;
  const steps = [buildPromoteStep(learner)];
  const data = encodeMembershipChange({ transition: 'auto', steps, context: new Uint8Array() });
  const entry = { index: LogIndex(prevIndex + 1), term: Term(term + 100), type: 'membership', data } as const;
  const append = { from: learner, to: target.id, term: entry.term, prevIndex, prevTerm, commit: entry.index };
  send({ kind: 'raft', message: { type: 'append', ...append, entries: [entry] } });
  nodes.time.pass(20);
}

test('after the upgrade, a relayed proof does not let a learner lead the current leader', () => {
  const nodes = startUpgradedCluster();
  const leader = nodes.leader();
  writeAndWait(nodes, leader, finish);

  relayProofAndPromote(nodes, leader);

  expect(leader.node.status().raft.role).toBe('leader');
});

// A leader checks its quorum once per election timeout, so the start of the partition decides when it steps down.
test.each([0, 250, 500, 750])(
  'after the upgrade, a relayed proof does not let a learner lead a deposed leader (partition after %i ms)',
  (delayMs) => {
    const nodes = startUpgradedCluster();
    const deposed = nodes.leader();
    nodes.time.pass(delayMs);
    nodes.partitioned.add(deposed.id);
    nodes.until(() => nodes.leader() !== deposed);
    writeAndWait(nodes, nodes.leader(), finish);
    // `upgrade finish` needs a recent report of each member.
    expect(nodes.leader().node.status().reports.has(deposed.id)).toBe(true);

    relayProofAndPromote(nodes, deposed);

    expect(deposed.node.status().membership.voters).toEqual(voters);
  },
);

test('a proof that was relayed to a deposed leader does not let a learner lead the other voters', () => {
  const nodes = startUpgradedCluster();
  const deposed = nodes.leader();
  nodes.partitioned.add(deposed.id);
  nodes.until(() => nodes.leader() !== deposed);
  const leader = nodes.leader();
  writeAndWait(nodes, leader, finish);
  relayProofAndPromote(nodes, deposed);
  nodes.partitioned.clear();
  nodes.time.pass(2 * statusReportIntervalMs);

  const heartbeat = { from: learner, to: leader.id, term: Term(1_000), commit: LogIndex(0), readPosition: 0 };
  nodes.network.forge(learner, leader.id, { kind: 'raft', message: { type: 'heartbeat', ...heartbeat } });
  nodes.time.pass(20);

  expect(leader.node.status().raft.leader).not.toBe(learner);
});

test('a relayed proof does not let a learner lead a leader whose state became corrupt just after the upgrade', () => {
  const nodes = startUpgradedCluster();
  const leader = nodes.leader();
  writeAndWait(nodes, leader, finish);
  leader.machine.isStateCorrupt = true;

  relayProofAndPromote(nodes, leader);

  expect(leader.node.status().raft.leader).not.toBe(learner);
});

test('an upgraded voter that missed the promotion of a leader that runs rc.2 catches up', () => {
  const nodes = new TestNodes(0, { build: rc2Build });
  for (const id of voters) nodes.start(id, voters, { incarnation: getTestIncarnation(id) });
  writeAndWait(nodes, nodes.leader(), 'first');
  const promoted = joinAsLearner(nodes, learner);
  nodes.time.pass(2 * statusReportIntervalMs);
  const upgraded = NodeId(3);
  const { image } = nodes.crash(upgraded);
  writeAndWait(nodes, nodes.leader(), 'second');
  nodes.time.pass(2 * statusReportIntervalMs);
  expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildPromoteStep(learner)] }).kind).toBe('changed');
  runLeaderTransfer(nodes, nodes.leader(), learner);
  writeAndWait(nodes, promoted, 'third');

  // The reports of 0.1.0-rc.2 do not list the voters.
  const omitVoters = (message: PeerMessage): PeerMessage =>
    message.kind === 'report' ? { ...message, report: { ...message.report, voters: undefined } } : message;
  const { machine } = nodes.start(upgraded, voters, {
    image,
    machine: createUpgradedMachine(upgraded),
    build: rc3Build,
    incarnation: getTestIncarnation(upgraded),
    peers: (events) =>
      nodes.network.join(
        upgraded,
        { ...events, onMessages: (from, messages) => events.onMessages(from, messages.map(omitVoters)) },
        { read: (_id, _offset, _bytesMax, done) => done(undefined) },
        getTestIncarnation(upgraded),
      ).peers,
  });
  nodes.time.pass(120 * statusReportIntervalMs);

  expect(nodes.leader().id).toBe(learner);
  expect(machine.texts).toEqual(promoted.machine.texts);
});

/** Relays a request that a restored copy has encrypted in the legacy cipher for a member with the target's ID. */
function relayRequest(nodes: TestNodes, target: TestNode, request: RelayedRequest, targetRun: number): void {
  const { from } = request;
  const run = 77;
  const disk = { disk: 'ok', freeBytes: 9_000, stopBytes: 0, checkpoint: undefined, build: rc3Build } as const;
  const report = { run, sequence: 1, term: 0, lastIndex: 0, floor: 0, problems: [], ...disk };
  nodes.network.forge(from, target.id, { kind: 'report', from, report });

  const associatedData = Buffer.alloc(40);
  for (const [at, value] of [from, target.id, run, targetRun, 1].entries())
    associatedData.writeBigUInt64BE(BigInt(value), at * 8);
  const cipher = target.machine.memberSealer()?.legacy ?? expect.unreachable();
  const sealed = cipher.seal(associatedData, encodeMessages([request]));
  const { kind: about, id } = request;
  nodes.network.forge(from, target.id, { kind: 'sealed', from, sequence: 1, about, id, sealed });
}

/** Returns a node's process ID, which every member learns from the node's status reports. */
function readRunId(observer: TestNode, node: NodeId): number {
  const report = observer.node.status().reports.get(node) ?? expect.unreachable();
  return 'run' in report ? Number(report.run) : expect.unreachable();
}

test('after the upgrade, a new leader that has not applied it yet does not commit a relayed write', () => {
  const nodes = startUpgradedCluster();
  const first = nodes.leader();
  const runs = new Map(voters.map((id) => [id, id === first.id ? 0 : readRunId(first, id)]));
  first.node.propose(Buffer.from(finish), () => undefined);
  nodes.until(() => first.machine.texts.join().includes(finish), 1);
  // The leader fails before the followers learn that the entry is committed.
  nodes.partitioned.add(first.id);
  nodes.crash(first.id);
  nodes.until(() => nodes.running.some(({ node }) => node.status().raft.role === 'leader'), 1);
  const successor = nodes.leader();

  const transactions = [Buffer.from('relayed')];
  relayRequest(nodes, successor, { kind: 'propose', from: learner, id: 1, transactions }, runs.get(successor.id) ?? 0);
  nodes.time.pass(5 * statusReportIntervalMs);

  expect(successor.machine.texts.join()).toContain(finish);
  expect(successor.machine.texts.join()).not.toContain('relayed');
});

test('long after the upgrade, a leader that was sealed since before it does not commit a relayed write', () => {
  const nodes = startUpgradedCluster();
  const first = nodes.leader();
  for (const node of nodes.running) node.machine.isSealed = node !== first;
  writeAndWait(nodes, first, finish);
  nodes.time.pass(30 * statusReportIntervalMs);
  const runs = new Map(voters.map((id) => [id, id === first.id ? 0 : readRunId(first, id)]));
  nodes.crash(first.id);
  const successor = nodes.leader();

  // The request arrives after the leader is unsealed, and before it has applied its backlog.
  successor.machine.isSealed = false;
  const transactions = [Buffer.from('relayed')];
  relayRequest(nodes, successor, { kind: 'propose', from: learner, id: 1, transactions }, runs.get(successor.id) ?? 0);
  nodes.time.pass(2);
  successor.node.resumeApply();
  nodes.time.pass(5 * statusReportIntervalMs);

  expect(successor.machine.texts.join()).toContain(finish);
  expect(successor.machine.texts.join()).not.toContain('relayed');
});

test('long after the upgrade, a voter that restarts with a corrupt state does not serve a relayed request', () => {
  const nodes = startUpgradedCluster();
  const leader = nodes.leader();
  writeAndWait(nodes, leader, finish);
  nodes.time.pass(30 * statusReportIntervalMs);
  const { id } = nodes.running.find((node) => node !== leader) ?? expect.unreachable();
  const { image, machine } = nodes.crash(id);
  machine.isStateCorrupt = true;
  machine.onInstall = () => undefined;
  const served: string[] = [];
  const onMemberRequest = (data: Uint8Array): void => void served.push(decodeText(data));
  const target = nodes.start(id, voters, { image, machine, onMemberRequest });
  nodes.time.pass(2 * statusReportIntervalMs);

  const ask = { kind: 'member', data: Buffer.from('relayed') } as const;
  relayRequest(nodes, target, { kind: 'leader-request', from: learner, id: 1, ask }, readRunId(leader, id));
  nodes.time.pass(20);

  expect(served).toEqual([]);
});

// Each test asserts the desired behavior. See the last limit in "Join tokens" of docs/reference/security.md.
describe("known limits: a thief has a voter's TLS key, and is a member of a restored copy", () => {
  test.fails('a leader that has not applied the upgrade yet does not commit her relayed write', () => {
    const nodes = startUpgradedCluster();
    const stolen = nodes.leader();
    const runs = new Map(voters.map((id) => [id, id === stolen.id ? 0 : readRunId(stolen, id)]));
    stolen.node.propose(Buffer.from(finish), () => undefined);
    nodes.until(() => stolen.machine.texts.join().includes(finish), 1);
    nodes.partitioned.add(stolen.id);
    nodes.crash(stolen.id);
    nodes.until(() => nodes.running.some(({ node }) => node.status().raft.role === 'leader'), 1);
    nodes.partitioned.clear();
    const successor = nodes.leader();

    const request = { kind: 'propose', from: stolen.id, id: 1, transactions: [Buffer.from('relayed')] } as const;
    relayRequest(nodes, successor, request, runs.get(successor.id) ?? 0);
    nodes.time.pass(5 * statusReportIntervalMs);

    expect(successor.machine.texts.join()).not.toContain('relayed');
  });

  test.fails('a voter that restarts with a corrupt state does not serve her relayed request', () => {
    const nodes = startUpgradedCluster();
    const leader = nodes.leader();
    writeAndWait(nodes, leader, finish);
    const [id = learner, stolen = learner] = voters.filter((voter) => voter !== leader.id);
    const { image, machine } = nodes.crash(id);
    machine.isStateCorrupt = true;
    machine.onInstall = () => undefined;
    const served: string[] = [];
    const onMemberRequest = (data: Uint8Array): void => void served.push(decodeText(data));
    nodes.crash(stolen);
    const target = nodes.start(id, voters, { image, machine, onMemberRequest });
    nodes.time.pass(statusReportIntervalMs);

    const ask = { kind: 'member', data: Buffer.from('relayed') } as const;
    relayRequest(nodes, target, { kind: 'leader-request', from: stolen, id: 1, ask }, readRunId(leader, id));
    nodes.time.pass(20);

    expect(served).toEqual([]);
  });
});

/**
 * Stands for a learner without keys. Once it relays, it sends a restored copy's proofs, which use the legacy cipher.
 */
function createRelayingMachine(id: NodeId): TestStateMachine & { isRelaying: boolean } {
  const machine = Object.assign(new TestStateMachine(id), { isRelaying: false });
  const findLegacyCipher = machine.memberSealer.bind(machine);
  return Object.assign(machine, { memberSealer: () => (machine.isRelaying ? findLegacyCipher() : undefined) });
}

test('a leader whose state became corrupt just after the upgrade does not promote a learner on a relayed proof', () => {
  const nodes = new TestNodes(0, { build: rc3Build });
  for (const id of voters) nodes.start(id, voters, { machine: createUpgradedMachine(id) });
  writeAndWait(nodes, nodes.leader(), 'first');
  const machine = createRelayingMachine(learner);
  const relay = joinAsLearner(nodes, learner, { machine });
  nodes.time.pass(2 * statusReportIntervalMs);
  const leader = nodes.leader();
  const follower = nodes.running.find((node) => node !== leader) ?? expect.unreachable();
  const promotion = { steps: [buildPromoteStep(learner)] };
  expect(runMembershipChange(nodes, follower, promotion).kind).toBe('refused');
  writeAndWait(nodes, leader, finish);
  leader.machine.isStateCorrupt = true;
  leader.node.refetchState();

  // The proof and the request arrive before the leader has transferred its leadership.
  machine.isRelaying = true;
  runMembershipChange(nodes, relay, promotion);
  nodes.time.pass(2 * statusReportIntervalMs);

  expect(follower.node.status().membership.voters).toEqual(voters);
});

test.each(['123', '132', '213', '231', '312', '321'])(
  'a learner serves writes at each stage of an upgrade that starts with the learners (voters in order %s)',
  (order) => {
    const nodes = new TestNodes(0, { build: rc2Build });
    for (const id of voters) nodes.start(id, voters, { incarnation: getTestIncarnation(id) });
    writeAndWait(nodes, nodes.leader(), 'first');
    const learners = [learner, NodeId(5)];
    for (const id of learners) joinAsLearner(nodes, id);
    const writeThroughLearners = (stage: string): void => {
      for (const id of learners) writeAndWait(nodes, nodes.get(id), `${stage} through ${id}`);
    };
    nodes.time.pass(2 * statusReportIntervalMs);
    writeThroughLearners('before');

    for (const id of [...learners, ...Array.from(order, (digit) => NodeId(Number(digit)))]) {
      const { image, machine: previous } = nodes.crash(id);
      const machine = createUpgradedMachine(id, previous);
      nodes.start(id, voters, { image, machine, build: rc3Build, incarnation: getTestIncarnation(id) });
      nodes.leader();
      nodes.time.pass(100);
      writeThroughLearners(`just after ${id}`);
      nodes.time.pass(10 * statusReportIntervalMs);
      writeThroughLearners(`long after ${id}`);
    }
    writeAndWait(nodes, nodes.get(learner), finish);
    writeThroughLearners('finished');

    expect(nodes.running.flatMap(({ errors }) => errors)).toEqual([]);
  },
);

import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { Membership, MembershipChange, Message } from '@lockstep/core/raft/types';
import {
  parseBooleanArg,
  parseUnsignedInteger,
  parseIdListArg,
  parseNodeArgs,
  parseNumberArg,
  requireKnownOptions,
  createCaseFileError,
  getArgValue,
} from './arguments.ts';
import { EtcdTestNode, type MessageEnvelope, toMessageEnvelope } from './case-node.ts';
import { createEmptyStateChanges, parseMembershipChangeKind } from './observation.ts';
import { type DirectiveArg, type TestDirective, parseDirective } from './parse.ts';
import { formatRaftState, formatProgressLines } from './status-lines.ts';

/** Log levels, most verbose first. Configuration changes are logged at `info`. */
const logLevels = ['debug', 'info', 'warn', 'error', 'fatal', 'none'];

/** A command's direct output: a state dump (status, raft-state, raft-log) or an error. */
type OutputLines = readonly string[];
const noOutput: OutputLines = [];

interface Command {
  readonly command: string;
  readonly args: readonly DirectiveArg[];
}

/**
 * Runs the directives of an etcd `rafttest` interaction file against our Raft core. Throws `invalid-input` on an
 * unknown command, option or value rather than skipping it.
 */
export class EtcdTestInterpreter {
  readonly nodes: EtcdTestNode[] = [];
  #inFlight: MessageEnvelope[] = [];
  #logLevel = 0;

  /** True if only errors are printed. */
  get isQuiet(): boolean {
    return this.#logLevel === logLevels.indexOf('none');
  }

  /** True if the log level includes configuration changes. */
  get logsConfigurations(): boolean {
    return this.#logLevel <= logLevels.indexOf('info');
  }

  /** Runs a directive and any commands on its input lines. Each node records its state changes in its `observation`. */
  run(directive: TestDirective): OutputLines {
    for (const node of this.nodes) node.observation = createEmptyStateChanges();
    const { command, args, input } = directive;
    const printed =
      command === 'propose-conf-change'
        ? this.#proposeChange(args, input)
        : [directive, ...input.map((line) => parseDirective(line))].flatMap((each) => this.#dispatch(each));
    for (const node of this.nodes) node.drainReady();
    return printed;
  }

  #dispatch(directive: Command): OutputLines {
    const { command, args } = directive;
    switch (command) {
      case 'log-level':
        requireKnownOptions(args, []);
        this.#logLevel = parseLogLevel(args[0]?.key ?? '');
        return noOutput;
      case 'add-nodes':
        this.#addNodes(parseNumberArg(args, 0), args.slice(1));
        return noOutput;
      case 'stabilize':
        return this.#stabilizeNamed(args);
      case 'process-ready':
        for (const node of this.#getNodeArgs(args)) this.#handleReady(node);
        return noOutput;
      case 'process-append-thread':
        for (const node of this.#getNodeArgs(args)) this.#append(node);
        return noOutput;
      case 'process-apply-thread':
        for (const node of this.#getNodeArgs(args)) this.#apply(node);
        return noOutput;
      case 'deliver-msgs':
        this.#deliverTo(args);
        return noOutput;
      case '_breakpoint':
        return noOutput;
      default:
        return this.#runStateCommand(directive);
    }
  }

  /** Handles the commands that print node state. */
  #runStateCommand(directive: Command): OutputLines {
    const { command, args } = directive;
    switch (command) {
      case 'status':
        return formatProgressLines(this.#getFirstNodeArg(args));
      case 'raft-state':
        return this.nodes.map(formatRaftState);
      case 'raft-log':
        return this.#getFirstNodeArg(args).logLines();
      case 'compact':
        this.#getFirstNodeArg(args).compact(LogIndex(parseNumberArg(args, 1)));
        return this.#getFirstNodeArg(args).logLines();
      default:
        return this.#runNodeCommand(directive);
    }
  }

  /** Handles the commands that act directly on one node. */
  #runNodeCommand({ command, args }: Command): OutputLines {
    switch (command) {
      case 'campaign':
        this.#getFirstNodeArg(args).raft.campaign();
        return noOutput;
      case 'propose':
        return toLines(
          this.#getFirstNodeArg(args).request({ kind: 'propose', data: new TextEncoder().encode(args[1]?.key ?? '') }),
        );
      case 'tick-heartbeat':
        return tick(this.#getFirstNodeArg(args), 1);
      case 'tick-election':
        return tick(this.#getFirstNodeArg(args), electionTicks);
      case 'report-unreachable':
        this.#getFirstNodeArg(args).raft.reportUnreachable(NodeId(parseNumberArg(args, 1)));
        return noOutput;
      case 'forget-leader':
        this.#getFirstNodeArg(args).forgetLeader();
        return noOutput;
      case 'transfer-leadership':
        return this.#transfer(args);
      case 'send-snapshot':
        return this.#sendSnapshot(this.#getFirstNodeArg(args), parseNumberArg(args, 1));
      case 'set-randomized-election-timeout':
        requireKnownOptions(args, ['timeout']);
        this.#getFirstNodeArg(args).core.electionTimeout = parseUnsignedInteger(getArgValue(args, 'timeout') ?? '');
        return noOutput;
      default:
        throw createCaseFileError('unknown command');
    }
  }

  #addNodes(count: number, args: readonly DirectiveArg[]): void {
    requireKnownOptions(args, nodeOptions);
    const index = LogIndex(parseUnsignedInteger(getArgValue(args, 'index') ?? '0'));
    const readOnly = getArgValue(args, 'read-only') ?? 'safe';
    if (readOnly !== 'safe' && readOnly !== 'lease-based')
      throw createCaseFileError(`read-only can't be "${readOnly}"`);
    if (args.length > 0 && index === 1)
      throw createCaseFileError('index must be more than 1 for nodes that begin with a state');
    const membership = parseMembership(args);
    for (let added = 0; added < count; added += 1) {
      this.nodes.push(
        new EtcdTestNode({
          id: this.nodes.length + 1,
          snapshot: { id: '', index, term: Term(index > 0 ? 1 : 0), membership },
          isAsync: parseBooleanArg(args, 'async-storage-writes'),
          preVote: parseBooleanArg(args, 'prevote'),
          checkQuorum: parseBooleanArg(args, 'checkquorum'),
          stepDownOnRemoval: parseBooleanArg(args, 'step-down-on-removal'),
          isChangeUnchecked: parseBooleanArg(args, 'disable-conf-change-validation'),
          isLeaseBased: readOnly === 'lease-based',
          inflightMax: parseUnsignedInteger(getArgValue(args, 'inflight') ?? '2147483647'),
          committedBytesMax: parseUnsignedInteger(
            getArgValue(args, 'max-committed-size-per-ready') ?? String(Number.MAX_SAFE_INTEGER),
          ),
        }),
      );
    }
  }

  #stabilizeNamed(args: readonly DirectiveArg[]): OutputLines {
    requireKnownOptions(args, ['log-level']);
    const named = this.#getNodeArgs(args);
    const before = this.#logLevel;
    const level = getArgValue(args, 'log-level');
    if (level !== undefined) this.#logLevel = parseLogLevel(level);
    this.#stabilize(named.length > 0 ? named : this.nodes);
    this.#logLevel = before;
    return noOutput;
  }

  /** Processes each node's Ready, messages and storage work until all nodes are idle. */
  #stabilize(nodes: readonly EtcdTestNode[]): void {
    for (let round = 0; round < stabilizeRoundsMax; round += 1) {
      let isBusy = false;
      for (const node of nodes) {
        if (!node.hasReady) continue;
        this.#handleReady(node);
        isBusy = true;
      }
      for (const node of nodes) isBusy = this.#deliver(node.id, () => true) || isBusy;
      for (const node of nodes) while (this.#append(node)) isBusy = true;
      for (const node of nodes) while (this.#apply(node)) isBusy = true;
      if (!isBusy) return;
    }
    throw createCaseFileError(`nodes did not stabilize within ${stabilizeRoundsMax} rounds`);
  }

  #handleReady(node: EtcdTestNode): void {
    this.#inFlight.push(...node.handleReady());
  }

  #append(node: EtcdTestNode): boolean {
    const work = node.appendWork.shift();
    if (work === undefined) return false;
    for (const batch of work.batches) node.write(batch);
    for (const message of work.replies) this.#inFlight.push(toMessageEnvelope(message));
    const sequence = work.batches.at(-1)?.sequence;
    if (sequence !== undefined) this.#inFlight.push({ kind: 'persisted', to: node.id, term: work.term, sequence });
    return true;
  }

  #apply(node: EtcdTestNode): boolean {
    const work = node.applyWork.shift();
    if (work === undefined) return false;
    this.#inFlight.push({ kind: 'applied', to: node.id, ...node.applyAll(work) });
    return true;
  }

  #deliverTo(args: readonly DirectiveArg[]): void {
    requireKnownOptions(args, ['type', 'drop']);
    const type = getArgValue(args, 'type');
    if (type !== undefined && !messageTypes.has(type)) throw createCaseFileError(`unknown message type "${type}"`);
    const isWanted = (envelope: MessageEnvelope): boolean => type === undefined || type === getMessageType(envelope);
    for (const arg of args) {
      if (arg.values.length === 0) this.#deliver(parseUnsignedInteger(arg.key), isWanted);
      else if (arg.key === 'drop') for (const id of arg.values) this.#drop(parseUnsignedInteger(id), isWanted);
    }
  }

  /** Drops the matching messages to node `id`, except responses from its local storage. */
  #drop(id: number, isWanted: (envelope: MessageEnvelope) => boolean): void {
    const isLocal = ({ kind }: MessageEnvelope): boolean => kind === 'persisted' || kind === 'applied';
    this.#inFlight = this.#inFlight.filter(
      (envelope) => envelope.to !== id || isLocal(envelope) || !isWanted(envelope),
    );
  }

  #deliver(id: number, isWanted: (envelope: MessageEnvelope) => boolean): boolean {
    const isDue = (envelope: MessageEnvelope): boolean => envelope.to === id && isWanted(envelope);
    const due = this.#inFlight.filter(isDue);
    this.#inFlight = this.#inFlight.filter((envelope) => !isDue(envelope));
    for (const envelope of due) deliverEnvelope(this.#node(id), envelope);
    return due.length > 0;
  }

  #transfer(args: readonly DirectiveArg[]): OutputLines {
    requireKnownOptions(args, ['from', 'to']);
    const transferee = parseUnsignedInteger(getArgValue(args, 'to') ?? '');
    return toLines(
      this.#node(parseUnsignedInteger(getArgValue(args, 'from') ?? '')).request({ kind: 'transfer', transferee }),
    );
  }

  #proposeChange(args: readonly DirectiveArg[], input: readonly string[]): OutputLines {
    requireKnownOptions(args, ['v1', 'transition']);
    const transition = getArgValue(args, 'transition') ?? 'auto';
    const change = {
      transition: parseTransition(transition),
      steps: parseMembershipSteps(input),
      context: new Uint8Array(0),
    };
    if (parseBooleanArg(args, 'v1') && (change.steps.length > 1 || transition !== 'auto'))
      return ['v1 conf change can only have one operation and no transition'];
    if (change.steps.length === 0 && transition !== 'auto')
      throw createCaseFileError(
        `a change without steps leaves a joint configuration: it has no transition "${transition}"`,
      );
    return toLines(this.#getFirstNodeArg(args).request({ kind: 'change', change }));
  }

  #sendSnapshot(node: EtcdTestNode, to: number): OutputLines {
    const { term } = node.raft;
    const message: Message = { type: 'snapshot', from: NodeId(node.id), to: NodeId(to), term, meta: node.snapshot };
    this.#inFlight.push({ kind: 'raft', to, message });
    return noOutput;
  }

  #getNodeArgs(args: readonly DirectiveArg[]): readonly EtcdTestNode[] {
    return parseNodeArgs(args).map((id) => this.#node(id));
  }

  #getFirstNodeArg(args: readonly DirectiveArg[]): EtcdTestNode {
    return this.#node(parseNumberArg(args, 0));
  }

  #node(id: number): EtcdTestNode {
    const node = this.nodes[id - 1];
    if (node === undefined) throw createCaseFileError(`there is no node ${id}`);
    return node;
  }
}

/** Election timeout of all test nodes, in ticks. */
const electionTicks = 3;

/** Maximum rounds of `stabilize`. Enough for a hundred nodes to elect a leader, replicate and apply. */
const stabilizeRoundsMax = 1_000;

const nodeOptions: readonly string[] = [
  'voters',
  'learners',
  'index',
  'content',
  'async-storage-writes',
  'prevote',
  'checkquorum',
  'inflight',
  'max-committed-size-per-ready',
  'disable-conf-change-validation',
  'read-only',
  'step-down-on-removal',
];

const messageNames: { readonly [type in Message['type']]: string } = {
  'pre-vote': 'MsgPreVote',
  'pre-vote-reply': 'MsgPreVoteResp',
  vote: 'MsgVote',
  'vote-reply': 'MsgVoteResp',
  append: 'MsgApp',
  'append-reply': 'MsgAppResp',
  heartbeat: 'MsgHeartbeat',
  'heartbeat-reply': 'MsgHeartbeatResp',
  snapshot: 'MsgSnap',
  'timeout-now': 'MsgTimeoutNow',
};
const messageTypes: ReadonlySet<string> = new Set([
  ...Object.values(messageNames),
  'MsgProp',
  'MsgTransferLeader',
  'MsgStorageAppendResp',
  'MsgStorageApplyResp',
]);

function getMessageType(envelope: MessageEnvelope): string {
  switch (envelope.kind) {
    case 'raft':
      return messageNames[envelope.message.type];
    case 'request':
      return envelope.request.kind === 'transfer' ? 'MsgTransferLeader' : 'MsgProp';
    case 'persisted':
      return 'MsgStorageAppendResp';
    case 'applied':
      return 'MsgStorageApplyResp';
    default:
      return envelope satisfies never;
  }
}

/** Delivers an envelope to a node. A forwarded request that the node drops is not reported. */
function deliverEnvelope(node: EtcdTestNode, envelope: MessageEnvelope): void {
  if (envelope.kind === 'raft') node.raft.step(envelope.message);
  else if (envelope.kind === 'request') node.request(envelope.request);
  else if (envelope.kind === 'persisted') node.persisted(envelope);
  else node.applied(envelope.index, envelope.bytes);
  node.drainReady();
}

function tick(node: EtcdTestNode, count: number): OutputLines {
  for (let ticked = 0; ticked < count; ticked += 1) {
    node.raft.tick();
    node.drainReady();
  }
  return noOutput;
}

function toLines(printed: string | undefined): OutputLines {
  return printed === undefined ? noOutput : [printed];
}

function parseLogLevel(name: string): number {
  const level = logLevels.indexOf(name.toLowerCase());
  if (level === -1) throw createCaseFileError(`unknown log level "${name}"; supported levels: ${logLevels.join(', ')}`);
  return level;
}

function parseTransition(name: string): MembershipChange['transition'] {
  if (name === 'auto') return 'auto';
  if (name === 'implicit') return 'joint-implicit';
  if (name === 'explicit') return 'joint-explicit';
  throw createCaseFileError(`unknown transition "${name}"`);
}

/** Parses membership steps such as `v1 l2 r3`. Skips node 0, which etcd ignores and our codec rejects. */
export function parseMembershipSteps(input: readonly string[]): MembershipChange['steps'] {
  const tokens = input.flatMap((line) => line.split(/\s+/)).filter((token) => token !== '');
  return tokens
    .map((token) => ({
      kind: parseMembershipChangeKind(token.charAt(0)),
      node: NodeId(parseUnsignedInteger(token.slice(1))),
    }))
    .filter(({ node }) => node !== 0);
}

function parseMembership(args: readonly DirectiveArg[]): Membership {
  const nodes = (key: string): NodeId[] => parseIdListArg(args, key).map((id) => NodeId(id));
  return {
    voters: nodes('voters'),
    votersOutgoing: [],
    learners: nodes('learners'),
    learnersNext: [],
    autoLeave: false,
  };
}

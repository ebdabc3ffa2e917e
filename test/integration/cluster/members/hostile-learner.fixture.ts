import { randomInt } from 'node:crypto';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { NodeId } from '@lockstep/contract/ids';
import { type GrpcPeers, openGrpcPeers } from '@lockstep/core/peers/grpc-peers';
import type { NodeStatusReport } from '@lockstep/core/peers/node-report';
import type { PeerMessage } from '@lockstep/core/peers/peers';
import { reservePorts } from '../../../support/cluster/ports.ts';
import type { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { buildAdmitRequest, generateJoiningNode } from '../../../support/joining-node.fixture.ts';

/**
 * Simulates an attacker who has only a join token. She joins the cluster, and then sends peer messages of her choice.
 */
export class HostileLearner implements AsyncDisposable {
  readonly id: NodeId;
  /** The latest status report of each member. */
  readonly reports: Map<NodeId, NodeStatusReport> = new Map();
  /** Called with each batch of messages from a member. */
  onMessages: (from: NodeId, messages: readonly PeerMessage[]) => void = () => undefined;
  /** The process ID in her reports. */
  readonly run: number = randomInt(1, 2 ** 47);
  #peers: GrpcPeers | undefined;
  #sequence = 0;

  /** Joins under the name `node-ID`, and connects to the members. */
  static async join(cluster: TestCluster, id: number): Promise<HostileLearner> {
    const leader = await cluster.waitForLeader();
    const { peer: port } = await reservePorts();
    const joining = { ...(await generateJoiningNode(id)), peerAddress: `127.0.0.1:${port}` };
    const { token } = await leader.data('POST', 'sys/cluster/invite', {});
    const admission = await leader.data('POST', 'sys/cluster/admit', buildAdmitRequest(String(token), joining));
    const learner = new HostileLearner(NodeId(id));
    learner.#peers = await openGrpcPeers({
      self: { node: learner.id, clusterId: String(admission['cluster_id']), incarnation: joining.incarnation },
      listen: { host: '127.0.0.1', port },
      tls: { certPem: String(admission['certificate']), keyPem: joining.keyPem },
      events: { onMessages: (from, messages) => learner.#receive(from, messages), onDisconnected: () => undefined },
      snapshot: { read: (_id, _offset, _bytesMax, done) => done(undefined) },
      log: () => undefined,
    });
    const members: readonly { id: NodeId; peer_address: string; pin: string }[] = Object(admission['members']);
    learner.#peers.peers.setPeers(members.map(({ id: node, peer_address: address, pin }) => ({ node, address, pin })));
    return learner;
  }

  private constructor(id: NodeId) {
    this.id = id;
  }

  /** Sends a message, preceded by the status report that the recipient requires. */
  send(to: NodeId, message: PeerMessage): void {
    this.#sequence++;
    const build = { supportedVersion: newestFactVersion, program: '' };
    const disk = { disk: 'ok', freeBytes: 2 ** 40, stopBytes: 0, checkpoint: undefined, build } as const;
    const report = { run: this.run, sequence: this.#sequence, term: 0, lastIndex: 0, floor: 0, problems: [], ...disk };
    this.sendUnchanged(to, [{ kind: 'report', from: this.id, report }, message]);
  }

  sendUnchanged(to: NodeId, messages: readonly PeerMessage[]): void {
    this.#peers?.peers.send(to, messages);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const peers = this.#peers;
    this.#peers = undefined;
    await peers?.peers.close();
  }

  #receive(from: NodeId, messages: readonly PeerMessage[]): void {
    for (const message of messages) if (message.kind === 'report') this.reports.set(from, message.report);
    this.onMessages(from, messages);
  }
}

import { randomInt } from 'node:crypto';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { NodeId } from '@lockstep/contract/ids';
import { type GrpcPeers, openGrpcPeers } from '@lockstep/core/peers/grpc-peers';
import type { PeerMessage } from '@lockstep/core/peers/peers';
import { readConfig } from '@lockstep/server/node/config/read-config';
import { DataDirectory } from '@lockstep/server/disk/data-directory';

/** Simulates an attacker who has the files of a stopped, sealed node and sends peer messages as that node. */
export class NodeImpersonator {
  readonly received: PeerMessage[] = [];
  /** Nodes that rejected a proposal. */
  readonly refusedBy: Set<NodeId> = new Set();
  readonly id: NodeId;
  readonly others: readonly NodeId[];
  readonly #peers: GrpcPeers;
  readonly #run: number = randomInt(1, 2 ** 47);
  #sequence = 0;

  static async open(configFile: string): Promise<NodeImpersonator> {
    const { clusterId, node, dataDirectory, peer, members } = readConfig(configFile);
    const incarnation = DataDirectory.readIdentity(dataDirectory)?.incarnation ?? 0;
    let handleMessages = (_from: NodeId, _messages: readonly PeerMessage[]): void => undefined;
    const peers = await openGrpcPeers({
      self: { node: node.id, clusterId, incarnation },
      listen: { host: peer.host, port: peer.port },
      tls: peer,
      events: { onMessages: (from, messages) => handleMessages(from, messages), onDisconnected: () => undefined },
      snapshot: { read: (_id, _offset, _bytesMax, done) => done(undefined) },
      log: () => undefined,
    });
    const impersonator = new NodeImpersonator(
      node.id,
      members.map(({ id }) => id).filter((id) => id !== node.id),
      peers,
    );
    handleMessages = (from, messages) => {
      impersonator.received.push(...messages);
      const isRefused = messages.some((message) => message.kind === 'proposed' && message.outcome.kind === 'refused');
      if (isRefused) impersonator.refusedBy.add(from);
    };
    peers.peers.setPeers(members.map(({ id, peerAddress: address, pin }) => ({ node: id, address, pin })));
    return impersonator;
  }

  private constructor(id: NodeId, others: readonly NodeId[], peers: GrpcPeers) {
    this.id = id;
    this.others = others;
    this.#peers = peers;
  }

  /** Sends a message to all other nodes, preceded by the status report that they require. */
  broadcast(message: PeerMessage): void {
    this.#sequence++;
    const build = { supportedVersion: newestFactVersion, program: '' };
    const disk = { disk: 'ok', freeBytes: 2 ** 40, stopBytes: 0, checkpoint: undefined, build } as const;
    const report = { run: this.#run, sequence: this.#sequence, term: 0, lastIndex: 0, floor: 0, problems: [], ...disk };
    for (const to of this.others) this.#peers.peers.send(to, [{ kind: 'report', from: this.id, report }, message]);
  }

  async stop(): Promise<void> {
    await this.#peers.peers.close();
  }
}

import { timingSafeEqual } from 'node:crypto';
import type { NodeId } from '@lockstep/contract/ids';
import type { NodeOptions } from '../node-options.ts';
import type { PeerAddress, RejectionByPeer } from '../peers/peers.ts';
import type { Raft } from '../raft/raft.ts';
import { findMemberById } from '../raft/member-list.ts';
import type { Membership } from '../raft/types.ts';

export interface NodeFencingOptions extends Pick<NodeOptions, 'id' | 'incarnation' | 'machine' | 'log'> {
  /** The contacts of a joining node. They omit learners that have not proven the cluster's keys. */
  readonly members: readonly Pick<PeerAddress, 'node'>[];
  readonly core: Pick<Raft, 'lastIndex'>;
  readonly membership: {
    readonly current: Membership;
    readonly refused: (by: NodeId, refusal: RejectionByPeer) => void;
    readonly dropUnprovenIntroduction: () => void;
  };
}

/**
 * Authenticates connection refusals between nodes. A peer refuses a node that was removed, was excluded by a forced
 * recovery, or has a new disk. The refused node then takes itself out of service.
 *
 * An attacker with a stolen disk has a peer's TLS key and could forge a refusal. Each refusal therefore carries a MAC
 * computed with the cluster keys. Replays are harmless, because the reasons for refusal are permanent.
 *
 * A node can safely ignore a refusal that it cannot verify: its peers still refuse its connections.
 */
export class NodeFencing {
  readonly #options: NodeFencingOptions;
  /** The latest connection refusal from each peer that could not be verified because this node was sealed. */
  readonly #pending = new Map<NodeId, { readonly refusal: RejectionByPeer; readonly proof: Uint8Array }>();
  /** Refusals that were already logged, by peer and reason. This avoids a duplicate log line on every reconnect. */
  readonly #logged = new Set<string>();

  constructor(options: NodeFencingOptions) {
    this.#options = options;
  }

  /**
   * Returns the MAC that authenticates this node's refusal of a connection from node `to`. Returns undefined if this
   * node is sealed, or if the committed membership does not justify the refusal.
   */
  prove(to: NodeId, refusal: RejectionByPeer): Uint8Array | undefined {
    const { id, machine, membership } = this.#options;
    if (refusal.kind === 'other-disk') {
      // Trust only the incarnation in the committed membership. Incarnations learned directly from peers could come
      // from an attacker.
      const committed = findMemberById(membership.current, to)?.incarnation ?? 0;
      if (committed === 0 || committed === refusal.incarnation) return undefined;
    }
    return machine.memberSealer()?.mac(encodeConnectionRefusalAsMacInput(id, to, refusal));
  }

  /**
   * Handles a peer's refusal of this node's connection, if its MAC (`proof`) is valid. A sealed node cannot check the
   * MAC and defers it to `verifyPending`.
   */
  receive(by: NodeId, refusal: RejectionByPeer, proof: Uint8Array | undefined): void {
    const { id, incarnation = 0, machine, core, membership, members } = this.#options;
    const sealer = machine.memberSealer();
    // A sealed node with an empty log accepts, without proof, a contact's claim that its disk was replaced. It has no
    // keys to verify the claim and no data to lose. It forgets the claim when it restarts.
    const isContact = members.some(({ node }) => node === by);
    if (sealer === undefined && core.lastIndex === 0 && refusal.kind === 'other-disk' && isContact)
      return membership.refused(by, refusal);
    if (proof === undefined) return this.#logUnproven(by, refusal, 'the peer sent no proof');
    if (sealer === undefined) {
      this.#pending.set(by, { refusal, proof });
      return this.#logUnproven(by, refusal, 'this node is sealed');
    }
    const expected = sealer.mac(
      encodeConnectionRefusalAsMacInput(by, id, refusal.kind === 'removed' ? refusal : { ...refusal, incarnation }),
    );
    if (proof.length === expected.length && timingSafeEqual(proof, expected)) membership.refused(by, refusal);
    else this.#logUnproven(by, refusal, 'the proof is invalid');
  }

  /**
   * Verifies the MACs of connection rejections that arrived while this node was sealed. Does nothing if the node is
   * still sealed. Call in each loop iteration, before serving requests.
   */
  verifyPending(): void {
    const { machine, membership } = this.#options;
    if (machine.memberSealer() === undefined) return;
    membership.dropUnprovenIntroduction();
    for (const [by, { refusal, proof }] of this.#pending) {
      this.#pending.delete(by);
      this.receive(by, refusal, proof);
    }
  }

  #logUnproven(by: NodeId, refusal: RejectionByPeer, reason: string): void {
    const key = `${by} ${reason}`;
    if (this.#logged.has(key)) return;
    this.#logged.add(key);
    this.#options.log('unproven-refusal', { by, ...refusal, reason });
  }
}

/** Encodes a connection refusal as the input to its MAC. The encoding must be the same in all software versions. */
export function encodeConnectionRefusalAsMacInput(by: NodeId, to: NodeId, refusal: RejectionByPeer): Uint8Array {
  const details = refusal.kind === 'removed' ? [refusal.epoch, refusal.index] : [refusal.incarnation];
  return Buffer.from([refusal.kind, by, to, ...details].join(' '));
}

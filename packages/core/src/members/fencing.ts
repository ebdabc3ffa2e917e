import { timingSafeEqual } from 'node:crypto';
import type { NodeId } from '@lockstep/contract/ids';
import type { NodeOptions } from '../node-options.ts';
import type { FencingRefusal } from '../peers/peers.ts';
import type { Raft } from '../raft/raft.ts';
import { findRosterMember } from '../raft/roster.ts';
import type { Membership } from '../raft/types.ts';

export interface FencingOptions extends Pick<NodeOptions, 'id' | 'incarnation' | 'machine' | 'log'> {
  readonly core: Pick<Raft, 'lastIndex'>;
  readonly membership: {
    readonly current: Membership;
    readonly refused: (by: NodeId, refusal: FencingRefusal) => void;
    readonly dropUnprovenIntroduction: () => void;
  };
}

/**
 * Authenticates the refusals that take a node out of service: a removal, a later epoch and a replaced disk. A peer's TLS key is on its disk,
 * so a refusal also needs a MAC under the cluster's keys. A proof needs no nonce, because each of these claims stays true once it is true.
 *
 * Ignoring a true refusal does not affect the cluster that sent it: its members reject the node's connections either way.
 */
export class Fencing {
  readonly #options: FencingOptions;
  /** The latest refusal from each peer that arrived while this node was sealed. */
  readonly #pending = new Map<NodeId, { readonly refusal: FencingRefusal; readonly proof: Uint8Array }>();
  /** Peers repeat a refusal on every connection attempt, so each reason is logged once per peer. */
  readonly #logged = new Set<string>();

  constructor(options: FencingOptions) {
    this.#options = options;
  }

  /** Returns the proof for a refusal of `to`, or undefined if this node is sealed or its committed membership does not support the claim. */
  prove(to: NodeId, refusal: FencingRefusal): Uint8Array | undefined {
    const { id, machine, membership } = this.#options;
    if (refusal.kind === 'other-disk') {
      // The transport also learns incarnations from hellos and introductions, which an attacker can send.
      const committed = findRosterMember(membership.current, to)?.incarnation ?? 0;
      if (committed === 0 || committed === refusal.incarnation) return undefined;
    }
    return machine.memberSealer()?.mac(encodeClaim(id, to, refusal));
  }

  /** Acts on a peer's refusal if its proof is valid. A sealed node defers the check to `verifyPending`. */
  receive(by: NodeId, refusal: FencingRefusal, proof: Uint8Array | undefined): void {
    const { id, incarnation = 0, machine, core, membership } = this.#options;
    const sealer = machine.memberSealer();
    // A wiped node has no keyring to unseal, and no data to lose. This status lasts only until a restart.
    if (sealer === undefined && core.lastIndex === 0 && refusal.kind === 'other-disk')
      return membership.refused(by, refusal);
    if (proof === undefined) return this.#logUnproven(by, refusal, 'the peer sent no proof');
    if (sealer === undefined) {
      this.#pending.set(by, { refusal, proof });
      return this.#logUnproven(by, refusal, 'this node is sealed');
    }
    const expected = sealer.mac(
      encodeClaim(by, id, refusal.kind === 'removed' ? refusal : { ...refusal, incarnation }),
    );
    if (proof.length === expected.length && timingSafeEqual(proof, expected)) membership.refused(by, refusal);
    else this.#logUnproven(by, refusal, 'the proof is invalid');
  }

  /** Once this node is unsealed, re-examines the claims that it received while sealed. Must run before a turn serves any request. */
  verifyPending(): void {
    const { machine, membership } = this.#options;
    if (machine.memberSealer() === undefined) return;
    membership.dropUnprovenIntroduction();
    for (const [by, { refusal, proof }] of this.#pending) {
      this.#pending.delete(by);
      this.receive(by, refusal, proof);
    }
  }

  #logUnproven(by: NodeId, refusal: FencingRefusal, reason: string): void {
    const key = `${by} ${reason}`;
    if (this.#logged.has(key)) return;
    this.#logged.add(key);
    this.#options.log('unproven-refusal', { by, ...refusal, reason });
  }
}

/** Returns the bytes that a proof covers. Nodes of different builds must agree on them. */
export function encodeClaim(by: NodeId, to: NodeId, refusal: FencingRefusal): Uint8Array {
  const details = refusal.kind === 'removed' ? [refusal.epoch, refusal.index] : [refusal.incarnation];
  return Buffer.from([refusal.kind, by, to, ...details].join(' '));
}

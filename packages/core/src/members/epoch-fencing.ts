import { timingSafeEqual } from 'node:crypto';
import type { NodeId } from '@lockstep/contract/ids';
import type { NodeOptions } from '../node-options.ts';
import type { EpochProof } from '../peers/peers.ts';
import type { PeerMessageCipher } from '../port.ts';
import type { MembershipStatus } from './membership-status.ts';

export interface EpochFencingOptions extends Pick<NodeOptions, 'machine' | 'log' | 'epochProof' | 'onEpochProof'> {
  readonly membership: {
    readonly membershipStatus: MembershipStatus;
    readonly newestEpoch: number;
    readonly exclude: (by: NodeId, epoch: number) => void;
  };
}

/**
 * Issues and verifies epoch proofs. A forced recovery keeps one node, which starts in the new epoch, and all later
 * members have new IDs. So a proof excludes every member of an earlier epoch, whoever presents it, and a replay affects
 * no other node.
 */
export class EpochFencing {
  readonly #options: EpochFencingOptions;
  /** The latest proof from each peer's address. A sealed node keeps them until it can verify them. */
  readonly #pending = new Map<NodeId, EpochProof>();
  /** Peers whose invalid proof has been logged. */
  readonly #logged = new Set<NodeId>();
  #proof: EpochProof | undefined;

  constructor(options: EpochFencingOptions) {
    this.#options = options;
    this.#proof = options.epochProof;
  }

  /** The proof of the newest epoch that this node has known while it was unsealed. */
  get proof(): EpochProof | undefined {
    // A former node in this data directory may have stored the proof of an abandoned recovery, which would fence this
    // cluster.
    return (this.#proof?.epoch ?? 0) > this.#options.membership.newestEpoch ? undefined : this.#proof;
  }

  /** Handles an unverified proof from the address of peer `at`. */
  receive(at: NodeId, proof: EpochProof): void {
    if (proof.epoch > this.#options.membership.newestEpoch) this.#pending.set(at, proof);
    this.update();
  }

  /**
   * Verifies the pending proofs, and issues the proof of a new epoch.
   * Call it in each loop iteration, before serving requests.
   */
  update(): void {
    const { machine, membership, onEpochProof } = this.#options;
    const cipher = machine.memberSealer();
    if (cipher === undefined) return;
    for (const [at, proof] of this.#pending) {
      this.#pending.delete(at);
      this.#verify(at, proof, cipher);
    }
    // A proof is issued once. A later restore may replace the keys with ones that the excluded nodes lack.
    if (membership.newestEpoch === 0 || membership.newestEpoch === this.#proof?.epoch) return;
    this.#proof = issueEpochProof(cipher, membership.newestEpoch);
    onEpochProof?.(this.#proof);
  }

  #verify(at: NodeId, { epoch, mac }: EpochProof, cipher: PeerMessageCipher): void {
    const { membership, log } = this.#options;
    // A joining node has no epoch yet.
    if (membership.membershipStatus !== 'member' || epoch <= membership.newestEpoch) return;
    const given = Buffer.from(mac);
    const expected = Buffer.from(issueEpochProof(cipher, epoch).mac);
    if (given.length === expected.length && timingSafeEqual(given, expected)) return membership.exclude(at, epoch);
    if (!this.#logged.has(at)) log('unproven-refusal', { by: at, epoch, reason: 'the epoch proof is invalid' });
    this.#logged.add(at);
  }
}

/** The MAC's input must be the same in all software versions. The cipher adds the cluster ID. */
export function issueEpochProof(cipher: Pick<PeerMessageCipher, 'mac'>, epoch: number): EpochProof {
  return { epoch, mac: Buffer.from(cipher.mac(Buffer.from(`epoch ${epoch}`))).toString('hex') };
}

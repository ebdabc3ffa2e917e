import type { Capability } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { bool, message, repeatedText, text, uint } from '@lockstep/contract/wire';
import type { SealKeeper } from '../apply/seal-keeper.ts';
import { CurrentSealer } from './current-sealer.ts';

/** Who was refused what, for lack of which rights. */
export interface Denial {
  /** The cluster's time. */
  readonly atMs: number;
  readonly accessor: string;
  readonly displayName: string;
  /** Empty where they were too many to keep: those of the token then hold. */
  readonly policies: readonly string[];
  /** As policies see it. Empty where it was too long to keep. */
  readonly path: string;
  /** One of these would have been enough. */
  readonly anyOf: readonly Capability[];
  readonly needsSudo: boolean;
  /** What the request's parameters broke; empty where they were not the reason. Their values are not kept. */
  readonly broken: string;
}

// Ids live as long as somebody looks into an error: a node of another build opens them all the same.
const denial = message({
  atMs: uint(1),
  accessor: text(2),
  displayName: text(3),
  policies: repeatedText(4),
  path: text(5),
  anyOf: repeatedText(6),
  needsSudo: bool(7),
  broken: text(8),
});

/** Bytes of a path, and of all policies' names, that an id keeps. With both full it still fits into the status of a gRPC call. */
const pathBytesKept = 320;
const policyBytesKept = 192;
const nameBytesKept = 64;
/** Characters of an id, with room for what a later version adds. */
export const denialIdLengthMax = 2048;

/** Makes the ids that refusals carry. Only an unsealed node of the cluster can open one: to the caller it says nothing. */
export class Denials {
  readonly #sealer: CurrentSealer;

  constructor(keeper: SealKeeper) {
    this.#sealer = new CurrentSealer(keeper, 'denial');
  }

  idOf(denied: Denial): string {
    const kept: Denial = {
      ...denied,
      displayName: fits([denied.displayName], nameBytesKept) ? denied.displayName : '',
      policies: fits(denied.policies, policyBytesKept) ? denied.policies : [],
      path: fits([denied.path], pathBytesKept) ? denied.path : '',
      broken: fits([denied.broken], nameBytesKept * 2) ? denied.broken : 'a parameter is not allowed',
    };
    return this.#sealer.seal(denial.encode(kept)).toString('base64url');
  }

  /** Refuses with `invalid-input` what no node of this cluster has made. */
  open(id: string): Denial {
    try {
      const opened = denial.decode(this.#sealer.open(Buffer.from(id.trim(), 'base64url')));
      return { ...opened, anyOf: opened.anyOf.map((name) => name as Capability) };
    } catch (cause) {
      if (cause instanceof LockstepError && cause.code === 'sealed') throw cause;
      throw fieldError('id', 'is incomplete, or was not issued by this cluster', { cause });
    }
  }
}

function fits(texts: readonly string[], bytes: number): boolean {
  return texts.reduce((sum, one) => sum + Buffer.byteLength(one) + 2, 0) <= bytes;
}

import type { Expectation } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';
import {
  type Expect as ExpectWire,
  type IdempotencyRequest,
  type TransactionAuthor,
  transactionCodec,
} from '@lockstep/contract/log.generated';
import type { JsonObject } from '@lockstep/contract/json';
import { mountsKey } from '@lockstep/engine-system/keys';
import { OutdatedBuildError } from './outdated-build.ts';

/**
 * A condition that must hold for a transaction to be applied. It comes from a mount's engine or from the server itself.
 */
export type TransactionExpectation =
  | (Expectation & { readonly mount: MountId })
  | { readonly kind: 'token-alive'; readonly tokenId: string }
  /** Met if the timestamp of the log entry is earlier than `timeMs`. */
  | { readonly kind: 'before'; readonly timeMs: number }
  /** Checked after the facts: they increase no namespace's usage beyond its quota. */
  | { readonly kind: 'within-quotas'; readonly limitsStorage: boolean }
  /** Checked after the facts: they write no key that a reservation up to `sequence` covers. */
  | { readonly kind: 'unreserved'; readonly sequence: number };

export interface FactRecord {
  readonly mount: MountId;
  readonly factVersion: number;
  readonly fact: Uint8Array;
}

/** All changes of one request, applied atomically. */
export interface Transaction {
  readonly expects: readonly TransactionExpectation[];
  readonly facts: readonly FactRecord[];
  readonly idempotency: IdempotencyRequest | undefined;
  /**
   * Log index of the last snapshot restore when the transaction was built, or 0. A later restore invalidates the
   * transaction.
   */
  readonly restoredIndex: number;
  /** The cluster time on which the facts depend, if any. Setting the time back invalidates the transaction. */
  readonly decidedMs?: number;
  /** The author of the versions that the transaction adds to the history. */
  readonly author?: TransactionAuthor | undefined;
}

const kinds = [
  'unchanged',
  'absent',
  'below',
  'token-alive',
  'before',
  'within-quotas',
  'unreserved',
  'mount-unchanged',
] as const;

function toWire(expect: TransactionExpectation): ExpectWire {
  const kind = kinds.indexOf('mountEntry' in expect ? 'mount-unchanged' : expect.kind) + 1;
  switch (expect.kind) {
    case 'unchanged':
      return { kind, mount: expect.mount, key: expect.mountEntry ?? expect.key, number: expect.version };
    case 'absent':
      return { kind, mount: expect.mount, key: expect.key, number: 0 };
    case 'below':
      return { kind, mount: expect.mount, key: expect.key, number: expect.limit };
    case 'token-alive':
      return { kind, mount: '', key: expect.tokenId, number: 0 };
    case 'before':
      return { kind, mount: '', key: '', number: expect.timeMs };
    case 'within-quotas':
      return { kind, mount: '', key: '', number: Number(expect.limitsStorage) };
    case 'unreserved':
      return { kind, mount: '', key: '', number: expect.sequence };
    default:
      return expect satisfies never;
  }
}

function fromWire(wire: ExpectWire): TransactionExpectation {
  const mount = wire.mount as MountId;
  const kind = kinds[wire.kind - 1];
  switch (kind) {
    case 'unchanged':
      return { kind: 'unchanged', mount, key: wire.key, version: wire.number };
    case 'absent':
      return { kind: 'absent', mount, key: wire.key };
    case 'below':
      return { kind: 'below', mount, key: wire.key, limit: wire.number };
    case 'token-alive':
      return { kind: 'token-alive', tokenId: wire.key };
    case 'before':
      return { kind: 'before', timeMs: wire.number };
    case 'within-quotas':
      return { kind: 'within-quotas', limitsStorage: wire.number !== 0 };
    case 'unreserved':
      return { kind: 'unreserved', sequence: wire.number };
    case 'mount-unchanged':
      return { kind: 'unchanged', mount, key: mountsKey, version: wire.number, mountEntry: wire.key };
    case undefined:
      // Stop the node instead of ignoring a precondition that this build cannot check.
      throw new OutdatedBuildError(`a transaction has an expectation of the unknown kind ${wire.kind}`);
    default:
      return kind satisfies never;
  }
}

export function encodeTransaction(transaction: Transaction): Buffer {
  return transactionCodec.encode({
    expects: transaction.expects.map(toWire),
    facts: transaction.facts,
    idempotency: transaction.idempotency,
    restoredIndex: transaction.restoredIndex,
    decidedMs: transaction.decidedMs ?? 0,
    author: transaction.author,
  });
}

export function decodeTransaction(input: Uint8Array): Transaction {
  const wire = transactionCodec.decode(input);
  return {
    expects: wire.expects.map(fromWire),
    facts: wire.facts.map((fact) => ({ mount: fact.mount as MountId, factVersion: fact.factVersion, fact: fact.fact })),
    idempotency: wire.idempotency,
    restoredIndex: wire.restoredIndex,
    decidedMs: wire.decidedMs,
    author: wire.author,
  };
}

export type FactApplyResult = JsonObject | undefined;

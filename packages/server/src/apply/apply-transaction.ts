import type { AppliedAt, Engine } from '@lockstep/contract/engine';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { MountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { UnknownFact } from '@lockstep/contract/wire';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import { applyHostFact } from './apply-host-fact.ts';
import { holds } from './expectations.ts';
import { type EventRecord, hostFacts } from './facts.generated.ts';
import { rememberOutcome } from './idempotency.ts';
import { settled } from './kept-events.ts';
import { hostMount, rootMounts } from '@lockstep/storage/mounts';
import { OutdatedBuild } from './outdated-build.ts';
import type { EntryWriter } from '@lockstep/storage/state-db';
import type { HostExpect, Transaction } from './transaction.ts';

export type FactResult = JsonObject | undefined;

/** What became of one transaction, the same on every node. */
export type TransactionResult =
  | { readonly kind: 'applied'; readonly results: readonly FactResult[]; readonly events?: readonly EventRecord[] }
  /** Nothing happened: this no longer held. */
  | {
      readonly kind: 'conflict';
      readonly expect:
        | HostExpect
        | { readonly kind: 'mount-gone'; readonly mount: MountId }
        | { readonly kind: 'restored' };
    }
  /** Apply threw and the transaction was rolled back. The mount stays in service. */
  | { readonly kind: 'failed'; readonly mount: MountId; readonly cause: unknown };

/** Which engine a mount's facts belong to, by the state as it is at this point of the entry. */
export type EngineOf = (writer: EntryWriter, mount: MountId) => Pick<Engine, 'apply'> | undefined;

/** Where a transaction is applied, and how the state came there. */
export interface TransactionPlace extends Omit<AppliedAt, 'factVersion'> {
  /** Where in the log the state was last restored from a snapshot; 0 where it never was. */
  readonly restoredIndex: number;
}

/**
 * Folds one transaction into the state: as a whole, or not at all. Called in entry order on every node. Throws `OutdatedBuild`, with nothing
 * changed, for what this build does not know: then the node must stop, since newer ones apply it.
 */
export function applyTransaction(
  writer: EntryWriter,
  transaction: Transaction,
  place: TransactionPlace,
  engineOf: EngineOf,
): TransactionResult {
  const { restoredIndex, ...at } = place;
  // Decided by a state that is gone: what it expects may hold by accident.
  if (transaction.restoredIndex !== restoredIndex) return { kind: 'conflict', expect: { kind: 'restored' } };
  const broken = transaction.expects.find(
    (expect) =>
      !holds(
        { get: (mount, key) => writer.mount(mount).get(key), version: (mount, key) => writer.version(mount, key) },
        expect,
        at.timeMs,
      ),
  );
  if (broken !== undefined) return { kind: 'conflict', expect: broken };
  writer.begin();
  const results: FactResult[] = [];
  const events: EventRecord[] = [];
  for (const record of transaction.facts) {
    requireKnownVersion(record.factVersion, record.mount);
    const engine = record.mount === hostMount ? hostsOwn(writer, { results, events }) : engineOf(writer, record.mount);
    if (engine === undefined) {
      writer.rollback();
      return { kind: 'conflict', expect: { kind: 'mount-gone', mount: record.mount } };
    }
    try {
      results.push(engine.apply(writer.mount(record.mount), record.fact, { ...at, factVersion: record.factVersion }));
      // From the next fact on the others go by it.
      if (record.mount === rootMounts.system)
        requireKnownVersion(readFactVersion(writer.mount(rootMounts.system)), rootMounts.system);
    } catch (cause) {
      if (cause instanceof OutdatedBuild) throw cause;
      if (cause instanceof UnknownFact) throw new OutdatedBuild(`mount ${record.mount}: ${cause.message}`, { cause });
      writer.rollback();
      if (record.factVersion < 4) writeLegacyFaultMarker(writer, record.mount, at);
      return { kind: 'failed', mount: record.mount, cause };
    }
  }
  if (transaction.idempotency !== undefined) {
    const isFirst = rememberOutcome(writer, transaction.idempotency, results, at.timeMs);
    if (!isFirst) {
      writer.rollback();
      return { kind: 'conflict', expect: { kind: 'absent', mount: hostMount, key: transaction.idempotency.key } };
    }
  }
  writer.commit();
  return { kind: 'applied', results, events };
}

export function requireKnownVersion(factVersion: number, mount: MountId): void {
  if (factVersion > newestFactVersion)
    throw new OutdatedBuild(`mount ${mount} uses fact version ${factVersion}, not ${newestFactVersion}`);
}

/** The host's facts reach more than one mount's state. */
function hostsOwn(
  writer: EntryWriter,
  so: { readonly results: readonly FactResult[]; readonly events: EventRecord[] },
): Pick<Engine, 'apply'> {
  return {
    apply: (_state, bytes) => {
      const fact = hostFacts.decode(bytes);
      if (fact.type === 'eventsPublished') so.events.push(...fact.events.map((one) => settled(one, so.results.at(-1))));
      return applyHostFact(writer, fact);
    },
  };
}

/** Nothing reads this key. Earlier builds write it, and all builds must reach the same state digest for the same entry. */
function writeLegacyFaultMarker(writer: EntryWriter, mount: MountId, at: Omit<AppliedAt, 'factVersion'>): void {
  writer.begin();
  writer.mount(hostMount).put(`faulted/${mount}`, Buffer.from(String(at.index)));
  writer.commit();
}

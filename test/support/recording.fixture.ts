import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/contract/json';
import { LogIndex, Term } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { WireReader } from '@lockstep/contract/wire';
import type { Entry, EntryType, SnapshotMeta } from '@lockstep/core/raft/types';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { Barrier } from '@lockstep/seal/barrier';
import { unwrapRootKeyWithAutoSeals } from '@lockstep/seal/open-root-key';
import type { SealConfiguration } from '@lockstep/seal/seal-configuration';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import {
  decodeControlEntry,
  bootstrapLogPosition,
  decodeActiveSealConfiguration,
} from '@lockstep/server/apply/control-entry';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { SnapshotReader } from '@lockstep/storage/snapshot-file';
import { decryptStateValue } from '@lockstep/storage/stored-value';
import { decodeTransaction, type Transaction } from '@lockstep/server/apply/transaction';
import type { RecordedRequest } from './recorded-node.fixture.ts';

// Files in a recording's directory:
// - recording.json: keys and expected results
// - log.jsonl: one committed entry per line
// - snapshot.snap: a Raft snapshot at one of those entries
// - <id>.saved: the saved snapshot that the log restores

/** Seal key, root token and expected results for replaying a recorded Raft log. */
export interface Recording {
  readonly clusterId: string;
  /** Hex-encoded static seal key, used only for this recording. */
  readonly staticKey: string;
  readonly rootToken: string;
  /** Wall-clock time at the end of the recording. */
  readonly endMs: number;
  readonly snapshot: SnapshotMeta;
  /** Hash of every key, version and plaintext value in the snapshot. */
  readonly snapshotDigest: string;
  readonly digest: string;
  readonly answers: readonly { readonly asked: RecordedRequest; readonly data: JsonObject }[];
}

export const recordingsFolder: string = join(import.meta.dirname, '../integration/cluster/recordings/testdata');
export const oldestRecording: string = join(recordingsFolder, 'v13');
export const getRecordedSnapshotPath = (folder: string): string => join(folder, 'snapshot.snap');

/** Writes a recording, and replaces the one in `folder`. */
export function writeRecording(
  folder: string,
  recorded: {
    readonly recording: Recording;
    readonly entries: readonly Entry[];
    readonly snapshot: Uint8Array;
    readonly saved: Uint8Array;
  },
): void {
  const { recording, entries, snapshot, saved } = recorded;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const lines = entries.map(({ data, ...entry }) =>
    JSON.stringify({ ...entry, data: Buffer.from(data).toString('base64') }),
  );
  writeFileSync(join(folder, 'log.jsonl'), `${lines.join('\n')}\n`);
  writeFileSync(getRecordedSnapshotPath(folder), snapshot);
  writeFileSync(join(folder, `${Buffer.from(saved.subarray(-32)).toString('hex')}.saved`), saved);
  writeFileSync(join(folder, 'recording.json'), `${JSON.stringify(recording, undefined, 2)}\n`);
}

export function readRecording(folder: string): Recording {
  return JSON.parse(readFileSync(join(folder, 'recording.json'), 'utf8'));
}

/** Lists the backup snapshot files (`*.saved`) in a recording's folder. */
export function listSavedSnapshots(folder: string): readonly string[] {
  return readdirSync(folder).filter((name) => name.endsWith('.saved'));
}

export function readRecordedLogEntries(folder: string): readonly Entry[] {
  const lines = readFileSync(join(folder, 'log.jsonl'), 'utf8').trimEnd().split('\n');
  return lines.map((line) => {
    const entry: { index: number; term: number; type: EntryType; data: string } = JSON.parse(line);
    const data = Buffer.from(entry.data, 'base64');
    return { index: LogIndex(entry.index), term: Term(entry.term), type: entry.type, data };
  });
}

/** Hashes the key, version and plaintext of every record in a snapshot, in key order. */
export async function computeSnapshotDigest(path: string, id: string, staticKey: Uint8Array): Promise<string> {
  const reader = await SnapshotReader.open(path, id);
  try {
    const { clusterId, control } = reader.header;
    if (control === undefined) throw new Error('the snapshot has no control entry');
    const sealer = (
      await openBarrier({ clusterId, staticKey, seal: decodeActiveSealConfiguration(control.data) })
    ).values();
    if (sealer === undefined) throw new Error('the barrier must be unsealed');
    const hash = createHash('sha256');
    for await (const records of reader.records()) {
      for (const { key, value } of records) {
        const cell = decryptStateValue(sealer, key.toString(), value);
        hash.update(`${key.length}:`).update(key);
        hash.update(`${cell.version}:${cell.value.length}:`).update(cell.value);
      }
    }
    return hash.digest('hex');
  } finally {
    await reader.close();
  }
}

/** Decrypts log entries and returns their transactions in order. */
export async function decodeLogTransactions(
  entries: readonly Entry[],
  keys: { readonly clusterId: string; readonly staticKey: Uint8Array },
): Promise<readonly Transaction[]> {
  let barrier: Barrier | undefined;
  const transactions: Transaction[] = [];
  for (const { index, term, type, data } of entries) {
    const control = type === 'control' ? decodeControlEntry(data) : undefined;
    if (control?.seal !== undefined) barrier = await openBarrier({ ...keys, seal: control.seal });
    const sealed = control?.bootstrap ?? (type === 'transactions' ? data : undefined);
    if (sealed === undefined || sealed.length === 0 || barrier === undefined) continue;
    const position = control === undefined ? { index, term } : bootstrapLogPosition;
    transactions.push(...barrier.openEntry({ ...position, sealed }).transactions.map(decodeTransaction));
  }
  return transactions;
}

/**
 * Returns the distinct types of facts (state changes) in the transactions, each as `<engine kind> <protobuf field
 * number>`.
 */
export function collectFactKinds(transactions: readonly Transaction[]): ReadonlySet<string> {
  const engines = new Map<string, string>();
  const found = new Set<string>();
  for (const { mount, fact } of transactions.flatMap((transaction) => transaction.facts)) {
    const system = mount === rootNamespaceMounts.system ? systemFacts.decode(fact) : undefined;
    if (system?.type === 'mountEnabled')
      engines.set(system.id, system.path.startsWith('auth/') ? `auth/${system.kind}` : system.kind);
    found.add(`${engines.get(mount) ?? mount} ${readFactTypeNumber(fact)}`);
  }
  return found;
}

export function readFactTypeNumber(fact: Uint8Array): number {
  return Math.floor(new WireReader(fact).varint() / 8);
}

async function openBarrier(options: {
  readonly clusterId: string;
  readonly staticKey: Uint8Array;
  readonly seal: SealConfiguration;
}): Promise<Barrier> {
  const noRandom = (): never => {
    throw new Error('reading must not use randomness');
  };
  const barrier = new Barrier({ clusterId: options.clusterId, random: noRandom });
  const seal = createStaticSeal({ key: new Secret(Buffer.from(options.staticKey)), random: noRandom });
  barrier.unseal(options.seal, await unwrapRootKeyWithAutoSeals(options.seal, [seal], new AbortController().signal));
  return barrier;
}

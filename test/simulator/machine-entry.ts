/**
 * Payload of a simulated log entry. It repeats the entry's index and term, which the state machine verifies on apply.
 */
export interface StateMachineEntry {
  readonly index: number;
  readonly term: number;
  readonly timeMs: number;
  readonly transactions: readonly Transaction[];
}

/**
 * One attempt of a client write, with a unique `id`. `request` is a per-client sequence number that all attempts share,
 * for deduplication. It is 0 for writes that are never retried.
 */
export interface Transaction {
  readonly id: string;
  readonly client: string;
  readonly request: number;
  readonly key: string;
  /** Required current version of the key, or undefined for an unconditional write. */
  readonly expected: number | undefined;
  readonly value: string;
}

export function encodeTransaction({ id, client, request, key, expected, value }: Transaction): Uint8Array {
  return Buffer.from(`${id} ${client} ${request} ${key} ${expected ?? '-'} ${value}`);
}

export function encodeStateMachineEntry(
  position: { readonly index: number; readonly term: number },
  timeMs: number,
  transactions: readonly Uint8Array[],
): Uint8Array {
  const lines = [
    `${position.index} ${position.term} ${timeMs}`,
    ...transactions.map((bytes) => Buffer.from(bytes).toString()),
  ];
  return Buffer.from(lines.join('\n'));
}

/** Encodes a control entry that restores a backup, with one write per key. */
export function encodeBackupRestoreEntry(writes: readonly Transaction[]): Uint8Array {
  return Buffer.from(writes.map((write) => Buffer.from(encodeTransaction(write)).toString()).join('\n'));
}

export function decodeBackupRestoreEntry(data: Uint8Array): readonly Transaction[] {
  const lines = Buffer.from(data.buffer, data.byteOffset, data.length).toString();
  return lines.split('\n').map(decodeTransaction);
}

export function decodeStateMachineEntry(data: Uint8Array): StateMachineEntry {
  const [head = '', ...lines] = Buffer.from(data.buffer, data.byteOffset, data.length).toString().split('\n');
  const [index, term, timeMs] = head.split(' ').map(Number);
  if (index === undefined || term === undefined || timeMs === undefined)
    throw new Error(`entry header "${head}" is truncated`);
  return { index, term, timeMs, transactions: lines.map(decodeTransaction) };
}

function decodeTransaction(line: string): Transaction {
  const [id, client, request, key, expected, value] = line.split(' ');
  if (id === undefined || client === undefined || key === undefined || value === undefined)
    throw new Error(`invalid transaction "${line}"`);
  return {
    id,
    client,
    request: Number(request),
    key,
    expected: expected === '-' ? undefined : Number(expected),
    value,
  };
}

// Invariant: no secret value appears in a log line, an error, an audit line, a snapshot or on a disk.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootToken } from '../cluster.ts';
import { tables } from '../platform/memory-level.ts';
import type { Workload } from '../workload.ts';

/** The search compares this many final characters, so that it needs one pass for all secrets. */
const suffixLength = 12;
const secretFields = ['secret_id', 'password', 'client_secret', 'wrapping_token'] as const;
type SecretData = { readonly [field in (typeof secretFields)[number] | 'private_key']?: unknown };

export const workload: Workload = {
  isAlways: true,
  setUp: async ({ cluster, events, secrets, fail }) => {
    const pending: [place: string, text: string][] = [];
    const scannedValues = new WeakSet<Buffer>();
    const scannedBytes = new Map<string, number>();
    secrets.add(rootToken);
    cluster.events.on('log', (line) => pending.push(['log', line]));
    events.on('response', ({ path }, response) => {
      const data: SecretData = response.data ?? {};
      // In an EC or Ed25519 key, the first line of the PEM body ends with private bytes.
      const keyLine = String(data.private_key).split('\n')[1];
      const values = secretFields.map((field) => data[field]);
      for (const value of [response.auth?.client_token, response.wrap_info?.token, keyLine, ...values])
        if (typeof value === 'string' && value.length >= 20) secrets.add(value);
      if (response.errors !== undefined) pending.push(['error', response.errors.join()]);
      if (path === 'sys/storage/raft/snapshot') pending.push(['snapshot', response.body.toString('latin1')]);
    });
    const check = (): void => {
      for (const { values } of tables.values())
        for (const [key, value] of values) {
          if (!scannedValues.has(value)) pending.push(['database', key + value.toString('latin1')]);
          scannedValues.add(value);
        }
      for (const entry of readdirSync(cluster.folder.path, { recursive: true, withFileTypes: true })) {
        if (!entry.isFile()) continue;
        const file = join(entry.parentPath, entry.name);
        const isAudit = entry.name.includes('audit');
        const bytes = readFileSync(file);
        pending.push([isAudit ? 'audit' : 'file', bytes.toString('latin1', scannedBytes.get(file))]);
        if (isAudit) scannedBytes.set(file, bytes.length);
      }
      const find = createFinder(secrets);
      for (const [place, text] of pending.splice(0)) {
        const end = find(text);
        if (end >= 0) fail(`secret-exposed/${place}`, JSON.stringify(text.slice(Math.max(0, end - 200), end + 100)));
      }
    };
    return { check, finish: check };
  },
};

/** Returns a function that finds the end of any secret in a text, or returns -1 (Karp and Rabin, 1987). */
function createFinder(secrets: ReadonlySet<string>): (text: string) => number {
  // Each character moves the hash by two bits, so the mask leaves only the last `suffixLength` of them.
  const mask = 4 ** suffixLength - 1;
  const add = (hash: number, code: number): number => ((hash << 2) + code) & mask;
  const { long = [], short = [] } = Object.groupBy(secrets, ({ length }) => (length < suffixLength ? 'short' : 'long'));
  if (short.length > 0) throw new Error(`a secret needs ${suffixLength} characters to be unique: ${short.join()}`);
  const byHash = Map.groupBy(long, (secret) => Buffer.from(secret, 'latin1').reduce(add, 0));
  // This table rejects most positions, and is much faster than the map.
  const filter = new Uint8Array(2 ** 16);
  for (const hash of byHash.keys()) filter[hash >> 8] = 1;
  return (text) => {
    for (let at = 0, hash = 0; at < text.length; at++) {
      hash = add(hash, text.charCodeAt(at));
      const candidates = filter[hash >> 8] === 1 ? byHash.get(hash) : undefined;
      if (candidates === undefined) continue;
      for (const secret of candidates) if (text.endsWith(secret, at + 1)) return at + 1;
    }
    return -1;
  };
}

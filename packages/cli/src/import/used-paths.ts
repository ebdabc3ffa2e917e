import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import type { JsonObject } from '@lockstep/client/client';
import { localFailure } from '../failure.ts';
import { askedAtOnce, usedPathsMax } from './limits.ts';
import type { Move } from './move.ts';
import { textIn } from './side.ts';

const operations: { readonly [audited: string]: string } = {
  create: 'write',
  update: 'write',
  read: 'read',
  list: 'list',
  delete: 'delete',
  patch: 'patch',
};

/** Streams the source's audit file and reports paths in use that Lockstep does not support. */
export async function checkUsedPaths(move: Move, file: string): Promise<void> {
  const seen = new Set<string>();
  let waiting: string[] = [];
  const ask = async (): Promise<void> => {
    const answer = await move.to.ask('POST', 'sys/internal/unserved', { requests: waiting });
    const lacking = Array.isArray(answer?.['requests']) ? answer['requests'].map(String) : [];
    for (const request of lacking) {
      const [operation = '', , mount = '', ...path] = request.split(' ');
      move.report.find(
        `${mount}${path.join(' ')}`,
        'lacking',
        `it is in use (${operation}), and Lockstep has no such path`,
      );
    }
    waiting = [];
  };
  const lines = createInterface({ input: createReadStream(file), crlfDelay: Number.POSITIVE_INFINITY });
  try {
    for await (const line of lines) {
      const used = usedIn(line);
      if (used === undefined || seen.has(used) || seen.size >= usedPathsMax) continue;
      seen.add(used);
      waiting.push(used);
      if (waiting.length === askedAtOnce) await ask();
    }
  } catch (fault) {
    if (fault instanceof Error && 'syscall' in fault) throw localFailure(`cannot read ${file}: ${fault.message}`);
    throw fault;
  }
  if (waiting.length > 0) await ask();
}

/**
 * Extracts the request from a successful response's audit line. Skips KV and cubbyhole mounts, which accept any path.
 */
function usedIn(line: string): string | undefined {
  const entry = parsed(line);
  if (entry?.['type'] !== 'response' || textIn(entry, 'error') !== '') return undefined;
  const request = entry['request'] as JsonObject | undefined;
  const [type, mount, path] = ['mount_type', 'mount_point', 'path'].map((name) => textIn(request, name));
  const operation = operations[textIn(request, 'operation')];
  if (!type || !mount || path?.startsWith(mount) !== true || operation === undefined) return undefined;
  return type === 'kv' || type === 'cubbyhole'
    ? undefined
    : `${operation} ${type} ${mount} ${path.slice(mount.length)}`;
}

/** Parses an audit line. Returns undefined for a truncated or invalid line. */
function parsed(line: string): JsonObject | undefined {
  try {
    const entry: unknown = JSON.parse(line);
    return typeof entry === 'object' && entry !== null ? (entry as JsonObject) : undefined;
  } catch {
    return undefined;
  }
}

import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { JsonObject } from '@lockstep/client/client';
import { decodeChunksLossily } from '@lockstep/client/text-decoding';
import { tryParseJsonObject } from '@lockstep/contract/json';
import { ImportError } from './import-error.ts';
import { auditedApiPathsPerRequestMax } from './limits.ts';
import type { MigrationContext } from './migration.ts';
import { getStringField } from './migration-client.ts';

/** Maximum distinct paths checked from an audit file. Paths include role names, so there can be many. */
const auditedApiPathsToCheckMax = 200_000;

const operations: { readonly [audited: string]: string } = {
  create: 'write',
  update: 'write',
  read: 'read',
  list: 'list',
  delete: 'delete',
  patch: 'patch',
};

/** Streams the source's audit file and reports paths in use that Lockstep does not support. */
export async function reportUnsupportedPathsInAuditLog(migration: MigrationContext, file: string): Promise<void> {
  const seen = new Set<string>();
  let batch: string[] = [];
  const flush = async (): Promise<void> => {
    const response = await migration.to.request('POST', 'sys/internal/unsupported', { requests: batch });
    const unsupported = Array.isArray(response?.['requests']) ? response['requests'].map(String) : [];
    for (const request of unsupported) {
      const [operation = '', , mount = '', ...path] = request.split(' ');
      migration.report.addFinding(
        `${mount}${path.join(' ')}`,
        'unsupported',
        `it is in use (${operation}), and Lockstep has no such path`,
      );
    }
    batch = [];
  };
  for await (const used of readUsedPaths(file)) {
    if (seen.has(used) || seen.size >= auditedApiPathsToCheckMax) continue;
    seen.add(used);
    batch.push(used);
    if (batch.length === auditedApiPathsPerRequestMax) await flush();
  }
  if (batch.length > 0) await flush();
}

/** Yields the operation, mount and path of each successful request in an audit file. */
export async function* readUsedPaths(file: string): AsyncGenerator<string> {
  const input = Readable.from(decodeChunksLossily(createReadStream(file)));
  let hasText = false;
  let hasEntry = false;
  try {
    for await (const line of createInterface({ input, crlfDelay: Number.POSITIVE_INFINITY })) {
      const entry = tryParseJsonObject(line);
      hasText ||= line.trim() !== '';
      hasEntry ||= entry !== undefined;
      const used = parseUsedPath(entry);
      if (used !== undefined) yield used;
    }
  } catch (error) {
    if (error instanceof Error && 'syscall' in error)
      throw new ImportError('local', `cannot read ${file}: ${error.message}`);
    throw error;
  }
  if (hasText && !hasEntry)
    throw new ImportError(
      'local',
      `no line of ${file} is an audit entry in JSON; decompress it, or remove the lines' prefix`,
    );
}

/**
 * Extracts the operation, mount and path of a successful request from an audit entry. Ignores KV and cubbyhole
 * mounts, because they accept any path.
 */
function parseUsedPath(entry: JsonObject | undefined): string | undefined {
  if (entry?.['type'] !== 'response' || getStringField(entry, 'error') !== '') return undefined;
  const request = entry['request'] as JsonObject | undefined;
  const [type, mount, path] = ['mount_type', 'mount_point', 'path'].map((name) => getStringField(request, name));
  const operation = operations[getStringField(request, 'operation')];
  if (!type || !mount || path?.startsWith(mount) !== true || operation === undefined) return undefined;
  return type === 'kv' || type === 'cubbyhole'
    ? undefined
    : `${operation} ${type} ${mount} ${path.slice(mount.length)}`;
}

import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import type { CommandSession } from '../../program/command.ts';
import { CliEmptyResultError, CliError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import {
  type ComparisonOptions,
  describeComparison,
  formatComparison,
  isDenial,
  readSide,
  type Side,
} from './kv-comparison.ts';
import type { KvLocation } from './kv-path.ts';
import { scanSecrets } from './kv-scan.ts';

/** A deleted secret counts as missing. */
type Found = Side | { readonly path: string; readonly state: 'missing' | 'denied' };

/** Prints the comparison of each pair of secrets with the same name in two folders, and of the paths' own secrets. */
export async function compareFolders(
  { api, terminal, format }: CommandSession,
  [first, second]: readonly [KvLocation, KvLocation],
  options: ComparisonOptions,
): Promise<void> {
  const names = new Set([...(await listNames(api, first)), ...(await listNames(api, second))]);
  const pairs: (readonly [Found, Found])[] = [];
  for (const name of ['', ...[...names].sort()]) {
    const pair = await Promise.all([readSecret(api, first, name, options), readSecret(api, second, name, options)]);
    // No list shows whether a folder's own path has a secret, so a denial there says nothing.
    const exists = (one: Found): boolean => !('state' in one) || (one.state === 'denied' && name !== '');
    if (pair.some(exists)) pairs.push(pair);
  }
  if (pairs.length === 0)
    throw new CliError(
      remoteErrorExitCode,
      `neither ${first.path('')} nor ${second.path('')} is a secret, or a folder with secrets`,
      'lockstep kv list shows the secrets of a folder.',
    );
  terminal.print(
    format === 'json'
      ? formatJson({ secrets: pairs.map(([before, after]) => describePair(before, after, options)) })
      : pairs.map(([before, after]) => formatPair(before, after, options)).join('\n'),
  );
}

async function listNames(api: ApiClient, folder: KvLocation): Promise<readonly string[]> {
  try {
    return getStringArrayField((await scanSecrets(api.forLookup(), folder.path('metadata'))).data, 'keys');
  } catch (error) {
    if (error instanceof CliEmptyResultError) return [];
    throw error;
  }
}

async function readSecret(
  api: ApiClient,
  folder: KvLocation,
  name: string,
  options: ComparisonOptions,
): Promise<Found> {
  const location = name === '' ? folder : { ...folder, path: (kind: string) => `${folder.path(kind)}/${name}` };
  const path = location.path('');
  if (path === folder.mount) return { path, state: 'missing' };
  try {
    const found = await readSide(api, location, options);
    return found?.fields === undefined ? { path, state: 'missing' } : { ...found, fields: found.fields };
  } catch (error) {
    if (isDenial(error)) return { path, state: 'denied' };
    throw error;
  }
}

function describePair(before: Found, after: Found, options: ComparisonOptions): JsonObject {
  if (!('state' in before) && !('state' in after)) return describeComparison(before, after, options);
  const identify = (one: Found): JsonObject =>
    'state' in one ? { ...one } : { path: one.path, version: one.version || null };
  return { from: identify(before), to: identify(after), compared: 'nothing' };
}

function formatPair(before: Found, after: Found, options: ComparisonOptions): string {
  if (!('state' in before) && !('state' in after)) return formatComparison(before, after, options);
  const denied = [before, after].find((one) => 'state' in one && one.state === 'denied');
  const [present, absent] = 'state' in before ? [after, before] : [before, after];
  const line =
    denied === undefined
      ? `${present.path} exists, but ${absent.path} does not.`
      : `${denied.path} was not compared, because you may not read it.`;
  return `${formatPrintable(line)}\n`;
}

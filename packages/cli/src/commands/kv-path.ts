import type { Command } from 'commander';
import { command, type Session } from '../command.ts';
import { objectIn } from '../api.ts';
import { Failure, localFailure } from '../failure.ts';

export interface MountOption {
  readonly mount?: string;
}

export function kvSubcommand(name: string, summary: string, examples: readonly string[]): Command {
  return command(name, summary, examples)
    .argument('<path>', 'includes the mount path, unless --mount is set')
    .option('--mount <path>', 'where the engine is mounted');
}

/** Where a secret lies. */
export interface KvPlace {
  /** Version 2 of the engine. Version 1 has secrets alone. */
  readonly hasVersions: boolean;
  /** The API's path: `secret/app/db` → `secret/data/app/db`, or as it is where there are no versions. */
  readonly path: (kind: string) => string;
}

/** Asks the node where the mount ends, which may have slashes, and whether it keeps versions. */
export async function kvPlace(session: Session, path: string, { mount }: MountOption): Promise<KvPlace> {
  const whole = trimmed(path);
  const found = await mountOf(session, mount === undefined ? whole : `${trimmed(mount)}/${whole}`);
  const at = mount === undefined ? found.mount : trimmed(mount);
  const rest = mount === undefined ? whole.slice(at.length) : whole;
  return {
    hasVersions: found.hasVersions,
    path: (kind) => joined(at, found.hasVersions ? kind : '', rest),
  };
}

/** The path for what only version 2 has. */
export async function kvPath(session: Session, kind: string, path: string, option: MountOption): Promise<string> {
  const place = await kvPlace(session, path, option);
  requireVersions(place);
  return place.path(kind);
}

export function requireVersions(place: KvPlace): void {
  if (!place.hasVersions)
    throw localFailure(
      'the secrets there have no versions (kv version 1)',
      'lockstep kv enable-versioning <mount> begins to keep them.',
    );
}

async function mountOf({ api }: Session, path: string): Promise<{ mount: string; hasVersions: boolean }> {
  const likely = { mount: path.split('/', 1)[0] ?? path, hasVersions: true };
  try {
    const { data } = await api.call('read', `sys/internal/ui/mounts/${path}`);
    const mount = data?.['path'];
    if (data === undefined || typeof mount !== 'string' || !`${path}/`.startsWith(mount)) return likely;
    return { mount: trimmed(mount), hasVersions: objectIn(data, 'options')?.['version'] === '2' };
  } catch (fault) {
    // A token may use a secret without being allowed to ask where it lies; then the first segment is the likely mount.
    if (fault instanceof Failure && !fault.message.startsWith('cannot connect')) return likely;
    throw fault;
  }
}

function trimmed(path: string): string {
  return path.replace(/^\/+|\/+$/g, '');
}

function joined(...parts: readonly string[]): string {
  return parts
    .map(trimmed)
    .filter((part) => part !== '')
    .join('/');
}

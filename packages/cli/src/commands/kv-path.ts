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

/** The location of a secret in a KV mount. */
export interface KvPlace {
  /** True for KV version 2. */
  readonly hasVersions: boolean;
  /** Returns the API path. KV version 2 inserts `kind`: `secret/app/db` becomes `secret/data/app/db`. */
  readonly path: (kind: string) => string;
}

/** Looks up the secret's mount path, which may contain slashes, and its KV version. */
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

/** Returns the API path of a KV version 2 operation. Throws for a version 1 mount. */
export async function kvPath(session: Session, kind: string, path: string, option: MountOption): Promise<string> {
  const place = await kvPlace(session, path, option);
  requireVersions(place);
  return place.path(kind);
}

export function requireVersions(place: KvPlace): void {
  if (!place.hasVersions)
    throw localFailure(
      'the secrets there have no versions (kv version 1)',
      'Enable versioning with lockstep kv enable-versioning <mount>.',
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
    // A token may have access to a secret but not to the mount lookup. Assume that the first segment is the mount.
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

import { LockstepError } from '@lockstep/contract/errors';
import type { Call } from '@lockstep/contract/engine';
import type { MountTable } from './mount-table.ts';
import { mountPathLengthMax } from './limits.ts';
import type { MountRecord } from './facts.generated.ts';

/** Paths reserved for the system. */
const reserved: readonly string[] = ['sys/', 'auth/', 'cubbyhole/', 'identity/', 'audit/', 'root/'];
/** The token auth method is always mounted. */
const reservedAuthPaths: readonly string[] = ['auth/token/'];

/** Returns a mount path with a trailing slash. Throws `invalid-input` if it is malformed. */
export function requireMountPath(path: string): string {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `mount path ${rule}`, { field: 'path' });
  };
  const trimmed = trimTrailingSlashes(path);
  if (trimmed === '') return refuse('must not be empty');
  if (trimmed.length > mountPathLengthMax) return refuse(`must be at most ${mountPathLengthMax} characters long`);
  const segments = trimmed.split('/');
  // The allowed characters exclude `+` and `*`. They are wildcards in policies, so no rule could name such a mount.
  if (!segments.every((segment) => /^[\w .~:@=,!$&'()-]+$/.test(segment) && segment === segment.trim()))
    return refuse("may contain only ascii letters, digits, inner spaces, single slashes and any of ._~:@=,!$&'()-");
  if (segments.some((segment) => segment === '.' || segment === '..')) return refuse('must not have dot segments');
  return `${trimmed}/`;
}

export function trimTrailingSlashes(path: string): string {
  // The lookbehind prevents quadratic matching time on long runs of slashes.
  return path.replace(/(?<!\/)\/+$/, '');
}

/**
 * Throws `invalid-input` if `path` overlaps a reserved path or another mount, even one that is being unmounted. The
 * comparison is case-insensitive, like `deny` rules in policies.
 */
export function requireUnusedMountPath(table: MountTable, path: string): void {
  const mount = findOverlappingMount(table, path);
  const taken =
    mount?.path ?? (path.startsWith('auth/') ? reservedAuthPaths : reserved).find((other) => overlaps(path, other));
  if (taken === undefined) return;
  const hint = 'the previous mount is closing: it is removed once all its leases are revoked';
  // Scripts match on this message, so it must be the same as Vault's.
  const message = `path is already in use at ${taken.replace(/^auth\/(?=.)/, '')}`;
  throw new LockstepError('invalid-input', message, mount?.isClosing === true ? { hint } : {});
}

/** Returns a mount at, above or below `path`, ignoring case. */
export function findOverlappingMount(table: MountTable, path: string): MountRecord | undefined {
  return table.all.find((mount) => overlaps(path, mount.path));
}

function overlaps(path: string, other: string): boolean {
  const folded = path.toLowerCase();
  const foldedOther = other.toLowerCase();
  return folded.startsWith(foldedOther) || foldedOther.startsWith(folded);
}

/** Throws `invalid-input` if requests for a mount at `path` would go to a child namespace instead. */
export function requirePathOutsideNamespaces({ cluster }: Pick<Call, 'cluster'>, path: string): void {
  const [name = ''] = path.split('/', 1);
  if (cluster.hasChildNamespace(name))
    throw new LockstepError('invalid-input', `path is already in use at ${name}/ by a namespace`);
}

// The items of a containment that the CLI and the console can rotate, and the outcomes that they print.
import type { ExposedItem } from './containment-reports.ts';

type Kind = ExposedItem['kind'];

/** Reports whether the cluster can replace an item by itself. The item's `rotation` then has the request. */
export function isRotatable({ kind }: ExposedItem): boolean {
  return kind === 'static-account' || kind === 'certificate-key';
}

/**
 * Returns the lines for an item whose rotation the cluster has accepted.
 *
 * @param warnings - Those of the response. For a certificate's key, they say what remains to be done, and how to
 * follow it. Their paths are relative to the item's namespace.
 */
export function describeRotation(
  { kind, namespace, path }: ExposedItem,
  warnings: readonly string[],
): readonly string[] {
  const outcome = kind === 'certificate-key' ? 'Requested a new key for' : 'Rotated';
  return [`${outcome} ${namespace}${path}.`, ...formatWarnings(namespace, warnings)];
}

interface RotationFailure {
  readonly message: string;
  /** True if the failed request may have taken effect. */
  readonly isUnknown: boolean;
  /** The number of the item's requests that succeeded before it. */
  readonly doneCount: number;
  /** The warnings of those requests. */
  readonly warnings: readonly string[];
}

/** Returns the lines for an item after one of the requests of its rotation has failed. */
export function describeFailedRotation(
  { namespace, path, rotation }: ExposedItem,
  { message, isUnknown, doneCount, warnings }: RotationFailure,
): readonly string[] {
  const none = isUnknown ? 'may not have been rotated' : 'was not rotated';
  const some = `${isUnknown ? 'may be' : 'is'} only partly rotated, by ${doneCount} of ${rotation?.count} requests`;
  return [`${namespace}${path} ${doneCount === 0 ? none : some}: ${message}`, ...formatWarnings(namespace, warnings)];
}

function formatWarnings(namespace: string, warnings: readonly string[]): readonly string[] {
  const label = namespace === '' ? 'Warning' : `Warning in the namespace ${namespace}`;
  return warnings.map((text) => `${label}: ${text}`);
}

/** Says what to do about a rotatable item without a `rotation`. */
export function describeMissingRotation(kind: Kind): string {
  return kind === 'certificate-key'
    ? 'the certificate was deleted; ask its CA to revoke it'
    : "no role has this path; change the account's credential by hand";
}

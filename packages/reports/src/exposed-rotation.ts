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
  const label = namespace === '' ? 'Warning' : `Warning in the namespace ${namespace}`;
  return [`${outcome} ${namespace}${path}.`, ...warnings.map((text) => `${label}: ${text}`)];
}

/** Says what to do about a rotatable item without a `rotation`. */
export function describeMissingRotation(kind: Kind): string {
  return kind === 'certificate-key'
    ? 'the certificate was deleted; ask its CA to revoke it'
    : "no role has this path; change the account's credential by hand";
}

// The items of a containment that the CLI and the console can rotate, and the outcomes that they print.
import type { ExposedItem } from './containment-reports.ts';

type Kind = ExposedItem['kind'];

/** Reports whether the cluster can replace an item by itself. The item's `rotation` then has the request. */
export function isRotatable({ kind }: ExposedItem): boolean {
  return kind === 'static-account' || kind === 'certificate-key';
}

/** Returns the sentence for an item whose rotation the cluster has accepted. */
export function describeRotation(kind: Kind, path: string): string {
  return kind === 'certificate-key'
    ? `Requested a new key for ${path}. The old certificate is revoked once the CA has issued the new one.`
    : `Rotated ${path}.`;
}

/** Says what to do about a rotatable item without a `rotation`. */
export function describeMissingRotation(kind: Kind): string {
  return kind === 'certificate-key'
    ? 'the certificate was deleted; ask its CA to revoke it'
    : "no role has this path; change the account's credential by hand";
}

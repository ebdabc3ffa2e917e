// Compares the constraints of a CA certificate with those of its replacement.
import { chargeWorkBudget, withWorkBudgetSync } from '@lockstep/contract/work-budget';
import { DerReader } from '../der-reader.ts';
import * as oids from '../oids.ts';
import { isWithinSubtree, type NameConstraintSubtrees, readNameConstraints } from './name-constraints.ts';

/**
 * Returns the name of a constraint (RFC 5280 §4.2.1.9 to §4.2.1.14) under which `after` allows something that `before`
 * does not, or undefined if there is none.
 *
 * @param before - The DER extensions of a CA certificate.
 * @param after - The DER extensions of its replacement.
 * @throws {LockstepError} `invalid-input` if an extension is malformed, or the name constraints are too many to
 *   compare.
 */
export function findWidenedConstraint(before: readonly Uint8Array[], after: readonly Uint8Array[]): string | undefined {
  return constraints.find(({ id, isKept }) => {
    const old = findValue(before, id);
    const replacement = findValue(after, id);
    return old !== undefined && (replacement === undefined || !isKept(old, replacement));
  })?.name;
}

interface Constraint {
  readonly name: string;
  readonly id: Buffer;
  readonly isKept: (before: Uint8Array, after: Uint8Array) => boolean;
}

const isEqual = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

const constraints: readonly Constraint[] = [
  { name: 'path length', id: oids.basicConstraints, isKept: (a, b) => readPathLength(b) <= readPathLength(a) },
  {
    name: 'name constraints',
    id: oids.nameConstraints,
    // Scheduled jobs have no budget of their own.
    isKept: (a, b) =>
      isEqual(a, b) ||
      withWorkBudgetSync(() => keepsNames(readNameConstraints(enter(a)), readNameConstraints(enter(b)))),
  },
  { name: 'extended key usage', id: oids.extendedKeyUsage, isKept: keepsPurposes },
  { name: 'policy constraints', id: oids.policyConstraints, isKept: isEqual },
  { name: 'policy constraints', id: oids.inhibitAnyPolicy, isKept: isEqual },
];

const enter = (der: Uint8Array): DerReader => new DerReader(der, 'certificate').enter(0x30);

function findValue(extensions: readonly Uint8Array[], id: Buffer): Uint8Array | undefined {
  const found = extensions.map(enter).find((extension) => id.equals(extension.next(0x06).whole));
  found?.optional(0x01);
  return found?.next(0x04).content;
}

function readPathLength(value: Uint8Array): number {
  const from = enter(value);
  from.optional(0x01);
  return from.isAtEnd ? Infinity : Number.parseInt(Buffer.from(from.positiveInteger()).toString('hex'), 16);
}

function keepsNames(before: NameConstraintSubtrees, after: NameConstraintSubtrees): boolean {
  const count = ({ permitted, excluded }: NameConstraintSubtrees): number => permitted.length + excluded.length;
  chargeWorkBudget('comparing name constraints', 50 * count(before) * count(after));
  // Names of a form without permitted subtrees are not restricted.
  const keepsPermitted = [...new Set(before.permitted.map(({ form }) => form))].every((form) => {
    const subtrees = after.permitted.filter((subtree) => subtree.form === form);
    return subtrees.length > 0 && subtrees.every((one) => before.permitted.some((base) => isWithinSubtree(one, base)));
  });
  return keepsPermitted && before.excluded.every((one) => after.excluded.some((base) => isWithinSubtree(one, base)));
}

function keepsPurposes(before: Uint8Array, after: Uint8Array): boolean {
  const read = (value: Uint8Array): readonly Uint8Array[] => enter(value).readAll((from) => from.next(0x06).whole);
  const allowed = read(before);
  return read(after).every((one) => allowed.some((id) => isEqual(id, one) || isEqual(id, oids.anyExtendedKeyUsage)));
}

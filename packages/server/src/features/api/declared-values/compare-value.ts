import type { Call } from '@lockstep/contract/engine';
import type { Json } from '@lockstep/contract/json';
import type { StoredSecrets } from '@lockstep/contract/route-members';
import { Secret } from '@lockstep/contract/secret';
import type { DeclaredValues } from '@lockstep/engine-system/facts.generated';
import { matchesHash, unknownHash } from './value-hash.ts';

/**
 * - `same`: this value was last declared. The cluster may have rotated it since.
 * - `stored`: no hash says so, but the object holds this value.
 * - `changed`: another value was last declared, and the object does not hold this one, or cannot tell.
 * - `unset`: the object has no value.
 * - `unknown`: no hash decides, and the object holds another value, or cannot tell.
 */
export type Comparison = 'same' | 'stored' | 'changed' | 'unset' | 'unknown';

interface Declaration {
  /** The name under which its hash is stored. */
  readonly name: string;
  readonly value: Json | undefined;
  /** The value as the route's handler would receive it. */
  readonly parsed: unknown;
}

/** Compares a declared value with the last declaration of its field, or else with what the object holds. */
export async function compareValue(
  call: Call,
  declared: Declaration,
  record: DeclaredValues | undefined,
  stored: StoredSecrets[string],
): Promise<Comparison> {
  const text = typeof declared.parsed === 'string' ? declared.parsed : JSON.stringify(declared.parsed);
  if (stored === '' && text !== '') return 'unset';
  const byHash = record === undefined ? 'unknown' : await compareWithHash(call, declared, record);
  if (byHash === 'same' || stored === undefined) return byHash;
  const isStored = typeof stored === 'string' ? Secret.fromText(stored).equals(Secret.fromText(text)) : await stored();
  return isStored ? 'stored' : byHash;
}

async function compareWithHash(
  call: Call,
  { name, value }: Declaration,
  { key, values }: DeclaredValues,
): Promise<Comparison> {
  const last = values.find((one) => one.name === name);
  // The record lists every field that was declared, so this one is new.
  if (last === undefined) return 'changed';
  if (last.hash.equals(unknownHash)) return 'unknown';
  if (!(await matchesHash(call, { key, name, value }, last.hash))) return 'changed';
  return last.isUnconfirmed ? 'unknown' : 'same';
}

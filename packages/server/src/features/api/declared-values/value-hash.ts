import { createHmac } from 'node:crypto';
import { hashPasswordInWorker, verifyPasswordInWorker } from '@lockstep/auth/roles/password-worker';
import type { Call } from '@lockstep/contract/engine';
import { isJsonObject, type Json } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';

/** A declared value, with the key of its object's hashes. */
export interface KeyedValue {
  readonly key: Secret;
  readonly name: string;
  readonly value: Json | undefined;
}

/** Stands for the hash of a field that is declared, but whose value was never recorded. */
export const unknownHash: Secret = Secret.fromText('');

const slowHashPrefix = '$argon2';

/**
 * Returns the hash to store for a value.
 *
 * @param isLoginPassword - The state has the key, and every other value itself. It has only a slow hash of a user's
 *   password, so a fast one would help whoever can decrypt a snapshot.
 */
export async function hashValue(call: Call, keyed: KeyedValue, isLoginPassword: boolean): Promise<Secret> {
  const hmac = computeHmac(keyed);
  return Secret.fromText(isLoginPassword ? await hashPasswordInWorker(call, hmac) : hmac);
}

export async function matchesHash(call: Call, keyed: KeyedValue, hash: Secret): Promise<boolean> {
  const hmac = computeHmac(keyed);
  const text = hash.revealText();
  if (text.startsWith(slowHashPrefix)) return await verifyPasswordInWorker(call, hmac, text);
  return hash.equals(Secret.fromText(hmac));
}

/** A change of this encoding would make `apply` write every declared value again, and so undo rotations. */
function computeHmac({ key, name, value }: KeyedValue): string {
  return createHmac('sha256', key.reveal())
    .update(JSON.stringify([name, value], sortKeys))
    .digest('hex');
}

function sortKeys(_name: string, value: unknown): unknown {
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

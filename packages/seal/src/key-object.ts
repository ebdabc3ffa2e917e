import { createSecretKey, type KeyObject } from 'node:crypto';
import type { Secret } from '@lockstep/contract/secret';

/** Copies a key into a Node.js `KeyObject`. The copy cannot be wiped, so drop the reference after use. */
export function toKeyObject(key: Secret): KeyObject {
  return createSecretKey(key.reveal());
}

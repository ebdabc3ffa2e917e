import { createSecretKey, type KeyObject } from 'node:crypto';
import { memoizeParser } from './state.ts';

/**
 * Returns the `KeyObject` for a stored key or salt, cached by the identity of the array. `createHmac` is several
 * microseconds faster with a `KeyObject` than with raw bytes.
 */
export const loadSymmetricKey: (bytes: Uint8Array) => KeyObject = memoizeParser((bytes) => createSecretKey(bytes));

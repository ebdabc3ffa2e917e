import { createHash } from 'node:crypto';
import type { Secret } from '@lockstep/contract/secret';
import { Pkcs11Error } from './protocol.ts';

export interface LoginAttempt<T> {
  /** Identifies the token on every node. */
  readonly tokenId: string;
  /** Names the token in a message. */
  readonly tokenName: string;
  readonly pin: Secret;
  /** Sends the PIN once. Returns undefined if the token rejects it. */
  readonly send: () => Promise<T | undefined>;
}

/** Keeps a rejected PIN from reaching its token again, because tokens lock after a few failures. */
export interface LoginGuard {
  /** @throws {Pkcs11Error} `wrong-pin` if the token rejects the PIN, or has rejected it before. */
  readonly logIn: <T>(attempt: LoginAttempt<T>) => Promise<T>;
}

/** Returns a guard for a command, which remembers rejected PINs until it exits. */
export function createProcessLoginGuard(): LoginGuard {
  const rejected = new Set<string>();
  return {
    logIn: async ({ tokenId, tokenName, pin, send }) => {
      const digest = createHash('sha256').update(`${tokenId}\0`).update(pin.reveal()).digest('base64');
      const result = rejected.has(digest) ? undefined : await send();
      if (result !== undefined) return result;
      rejected.add(digest);
      throw new Pkcs11Error(
        'wrong-pin',
        `${tokenName} rejected the PIN; correct it before you try again, or the token may lock`,
      );
    },
  };
}

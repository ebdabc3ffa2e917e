import { createHmac } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { usernameHmacSecretStorageKey } from './keys.ts';

/**
 * The scan for orphaned accounts skips usernames longer than this. Lockstep never generates such names, and a malicious
 * database could send them to waste CPU.
 */
const orphanedAccountNameLengthMax = 255;

/**
 * Length of the tag in a generated username: random characters followed by their truncated HMAC. The tag identifies the
 * accounts that this mount created.
 */
export const usernameHmacTagLength = 20;
const tagLength = 8;
const alphanumeric = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/**
 * Returns the mount's HMAC keys for usernames: one for each epoch, with the current epoch's last. Nodes that a forced
 * recovery excluded do not know the new epoch, so they never take its accounts for their own orphans.
 */
export function listUsernameKeys({ state, cluster }: Pick<Call, 'state' | 'cluster'>): readonly Uint8Array[] {
  const key = state.get(usernameHmacSecretStorageKey);
  if (key === undefined) return [];
  return [key, ...cluster.rollback().epochs.map(({ id }) => createHmac('sha256', key).update(`epoch ${id}`).digest())];
}

/**
 * Generates random letters and digits for a username. If `length` allows, they end in an HMAC tag that identifies the
 * account as created by this mount.
 */
export function generateHmacTaggedName(key: Uint8Array, random: (size: number) => Buffer, length: number): string {
  if (length < usernameHmacTagLength) return generateAlphanumeric(random, length);
  const block = generateAlphanumeric(random, usernameHmacTagLength - tagLength);
  return generateAlphanumeric(random, length - usernameHmacTagLength) + block + computeTag(key, block);
}

/**
 * Returns whether a username contains a tag computed with the HMAC key `key`, meaning that this mount generated it.
 * Ignores case, because username templates may change it.
 */
export function usernameHasValidHmacTag(key: Uint8Array, username: string): boolean {
  if (username.length > orphanedAccountNameLengthMax) return false;
  const runs = username.match(/[A-Za-z0-9]{20,}/g) ?? [];
  return runs.some((run) =>
    Array.from({ length: run.length - usernameHmacTagLength + 1 }, (_, offset) =>
      run.slice(offset, offset + usernameHmacTagLength),
    ).some((block) => {
      const randomPart = block.slice(0, -tagLength);
      const tag = block.slice(-tagLength);
      return computeTag(key, randomPart).toLowerCase() === tag.toLowerCase();
    }),
  );
}

function computeTag(key: Uint8Array, block: string): string {
  const digest = createHmac('sha256', key).update(block.toLowerCase()).digest();
  return Array.from(digest.subarray(0, tagLength), (byte) => alphanumeric[byte % alphanumeric.length]).join('');
}

import { createHmac } from 'node:crypto';
import { drawName } from '@lockstep/contract/draw-name';
import { markedNameLengthMax } from '../limits.ts';

/**
 * Length of the ownership mark in a username: random characters followed by their truncated HMAC. The mark identifies
 * accounts that this mount created.
 */
export const markedLength = 20;
const checkLength = 8;
const alphanumeric = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Generates random letters and digits, ending in an ownership mark if `length` has room for one. */
export function drawMarked(key: Uint8Array, random: (size: number) => Buffer, length: number): string {
  if (length < markedLength) return drawName(random, length);
  const block = drawName(random, markedLength - checkLength);
  return drawName(random, length - markedLength) + block + checkOf(key, block);
}

/** Returns whether a username contains a mark generated with `key`. Ignores case, because templates may change it. */
export function isMarked(key: Uint8Array, username: string): boolean {
  if (username.length > markedNameLengthMax) return false;
  const runs = username.match(/[A-Za-z0-9]{20,}/g) ?? [];
  return runs.some((run) =>
    Array.from({ length: run.length - markedLength + 1 }, (_, at) => run.slice(at, at + markedLength)).some((block) => {
      const [drawn, check] = [block.slice(0, -checkLength), block.slice(-checkLength)];
      return checkOf(key, drawn).toLowerCase() === check.toLowerCase();
    }),
  );
}

function checkOf(key: Uint8Array, block: string): string {
  const digest = createHmac('sha256', key).update(block.toLowerCase()).digest();
  return Array.from(digest.subarray(0, checkLength), (byte) => alphanumeric[byte % alphanumeric.length]).join('');
}

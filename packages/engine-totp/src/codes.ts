import { createHmac, timingSafeEqual } from 'node:crypto';
import { type Call, type Decision, unchanged } from '@lockstep/contract/engine';
import { goDuration } from '@lockstep/contract/duration';
import { LockstepError } from '@lockstep/contract/errors';
import type { TotpFact, TotpKey } from './facts.ts';
import { totpKeyKey, usedKey } from './keys.ts';
import { readKey, readUsed } from './records.ts';

/** The code of one period (RFC 6238, RFC 4226 §5.3). */
export function codeAt({ secret, algorithm, digits }: TotpKey, counter: number): string {
  const moving = Buffer.alloc(8);
  moving.writeBigUInt64BE(BigInt(counter));
  const mac = createHmac(algorithm.toLowerCase(), secret).update(moving).digest();
  const at = (mac.at(-1) ?? 0) & 15;
  return String((mac.readUInt32BE(at) & 0x7fff_ffff) % 10 ** digits).padStart(digits, '0');
}

function requireKey(call: Call, name: string): TotpKey {
  const key = readKey(call.state, name);
  if (key === undefined) throw new LockstepError('invalid-input', `unknown key: ${name}`);
  return key;
}

export function readCode(call: Call, { name }: { readonly name: string }): Decision<TotpFact> {
  const key = requireKey(call, name);
  const seconds = Math.floor(call.now / 1_000);
  const counter = Math.floor(seconds / key.periodSeconds);
  const data = {
    code: codeAt(key, counter),
    expire_time: (counter + 1) * key.periodSeconds,
    generated: seconds,
    period: goDuration(key.periodSeconds),
  };
  return { reply: { data } };
}

/** Each code is good once, on whichever node it is shown. */
export function checkCode(call: Call, asked: { readonly name: string; readonly code: string }): Decision<TotpFact> {
  const { name, code } = asked;
  const key = requireKey(call, name);
  if (code === '') throw new LockstepError('invalid-input', 'the code value is required');
  if (Buffer.byteLength(code) !== key.digits)
    throw new LockstepError('invalid-input', 'invalid number of digits for the code');
  const now = Math.floor(call.now / 1_000 / key.periodSeconds);
  const periods = Array.from({ length: 2 * key.skew + 1 }, (_, at) => now - key.skew + at);
  const counter = periods.find((period) => timingSafeEqual(Buffer.from(codeAt(key, period)), Buffer.from(code)));
  if (counter === undefined) return { reply: { data: { valid: false } } };
  if (readUsed(call.state, name).includes(counter))
    throw new LockstepError('invalid-input', 'code already used; wait until the next time period');
  return {
    facts: [{ type: 'codeUsed', name, counter }],
    expects: [unchanged(call.state, usedKey(name)), unchanged(call.state, totpKeyKey(name))],
    reply: { data: { valid: true } },
  };
}

import { createHmac } from 'node:crypto';
import { getAt } from './get-at.ts';
import type { JsonFields } from './test-client.ts';

/** Sends a write with a root token, and returns the response body. */
export type WriteAsRoot = (path: string, body: { readonly [name: string]: unknown }) => Promise<JsonFields>;

/** A userpass user with the password `pw`, enrolled in a TOTP method. */
export interface MfaUser {
  readonly name: string;
  readonly entityId: string;
  readonly methodId: string;
  /** The `otpauth://` URL of the user's secret. */
  readonly url: string;
}

/** Creates a user, an entity and a TOTP secret on Lockstep or OpenBao. Creates no enforcement. */
export async function createMfaUser(
  write: WriteAsRoot,
  options: { readonly name: string; readonly accessor: string; readonly methodId: string; readonly mount?: string },
): Promise<MfaUser> {
  const { name, accessor, methodId, mount = 'userpass' } = options;
  await write(`auth/${mount}/users/${name}`, { password: 'pw' });
  const entityId = String(getAt(await write('identity/entity', { name }), 'data.id'));
  await write('identity/entity-alias', { name, canonical_id: entityId, mount_accessor: accessor });
  const generated = await write('identity/mfa/method/totp/admin-generate', {
    method_id: methodId,
    entity_id: entityId,
  });
  return { name, entityId, methodId, url: String(getAt(generated, 'data.url')) };
}

/** Computes a code from an `otpauth://` URL, as an authenticator app does. Shares no code with the server. */
export function computePasscode(url: string, atMs: number = Date.now()): string {
  const { secret = '', algorithm = '', digits, period } = Object.fromEntries(new URL(url).searchParams);
  const bits = secret.replaceAll(/./g, (letter) =>
    'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(letter).toString(2).padStart(5, '0'),
  );
  const key = Buffer.from((bits.match(/.{8}/g) ?? []).map((byte) => Number.parseInt(byte, 2)));
  const counter = Math.floor(atMs / 1_000 / Number(period));
  const mac = createHmac(algorithm, key).update(counter.toString(16).padStart(16, '0'), 'hex').digest();
  const value = mac.readUInt32BE(mac.readUInt8(mac.length - 1) % 16) % 2 ** 31;
  return String(value).padStart(10, '0').slice(-Number(digits));
}

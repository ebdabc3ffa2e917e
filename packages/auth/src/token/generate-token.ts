// A stamp is the end of a token and of its accessor: the time of issue plus a MAC of the token's caller. It leads to
// the recorded uses after the token's record is deleted. See "Ended credentials" in docs/design/containment.md.
import { createHmac, hash } from 'node:crypto';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { Secret } from '@lockstep/contract/secret';
import { loadSymmetricKey } from '@lockstep/contract/symmetric-key';
import { deriveCaller } from './caller.ts';
import type { IssuedToken } from './facts.generated.ts';
import { deriveTokenPrincipal } from './links.ts';
import { deriveTokenId } from './token-id.ts';

/** Random bytes in a token: 192 bits, as in Vault. */
const tokenRandomBytes = 24;
/** Length of an accessor in characters (142 bits, of which a stamp takes half). Accessors must also be unguessable. */
const accessorLength = 24;

type Random = (size: number) => Buffer;

const stampBytes = 9;
/** Characters of a stamp: base64url in a token, and `stampDigits` in an accessor. */
const stampLength = 12;
const stampDigits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
const stampModulus = 62n ** BigInt(stampLength);
/**
 * The prime by which the time in seconds is multiplied. Another caller or a typo matches with a probability of 2^-38.
 */
const stampStep = 2n ** 38n - 45n;
const stampedTokenPattern = /^(hvs\.[\w-]{32})([\w-]{12})$/;

/**
 * Generates a service token with a stamp.
 *
 * @param draft - The token's record with its links. Its ID, its accessor and its own link are replaced.
 * @param salt - The token store's salt.
 */
export function generateStampedToken(
  draft: IssuedToken,
  salt: Uint8Array,
  random: Random,
): { readonly token: Secret; readonly issued: IssuedToken } {
  const text = generateToken(random).revealText();
  const ownPrincipal = deriveTokenPrincipal(draft);
  const own = draft.links.find(({ principal }) => principal === ownPrincipal);
  // A token that shares its predecessor's link matches no caller, because a block of its accessor would refuse nothing.
  const mac = computeMac(salt, hashToken(text), own === undefined ? '' : deriveCaller(draft).id);
  const stamp = (mac + stampStep * BigInt(Math.floor((own?.timeMs ?? 0) / 1000))) % stampModulus;
  const encoded = Buffer.from(stamp.toString(16).padStart(2 * stampBytes, '0'), 'hex').toString('base64url');
  const token = Secret.fromText(text + encoded);
  const named = { ...draft, id: deriveTokenId(salt, token), accessor: deriveAccessor(token) };
  const links = draft.links.map((link) => (link === own ? { ...own, principal: deriveTokenPrincipal(named) } : link));
  return { token, issued: { ...named, links } };
}

/**
 * Returns the log time at which an accessor was issued, rounded down to a second, or undefined unless it is the
 * caller's.
 */
export function readStampMs(salt: Uint8Array, accessor: string, callerId: string): number | undefined {
  if (accessor.length !== accessorLength) return undefined;
  let stamp = 0n;
  for (const digit of accessor.slice(-stampLength)) stamp = 62n * stamp + BigInt(stampDigits.indexOf(digit));
  const time = (stamp + stampModulus - computeMac(salt, accessor, callerId)) % stampModulus;
  return time % stampStep === 0n ? 1000 * Number(time / stampStep) : undefined;
}

/** Generates a service token with the `hvs.` prefix that Vault clients and secret scanners recognize. */
export function generateToken(random: Random): Secret {
  return Secret.fromText(`hvs.${random(tokenRandomBytes).toString('base64url')}`);
}

export function generateAccessor(random: Random): string {
  return generateAlphanumeric(random, accessorLength);
}

/**
 * Returns the accessor of a generated token. Links name a token by its accessor, so a leaked token leads
 * to what derives from it even after its revocation. A custom token could be guessed from its hash, and gets a random
 * one.
 */
export function deriveAccessor(token: Secret): string {
  const [, text, encoded = ''] = stampedTokenPattern.exec(token.revealText()) ?? [];
  if (text === undefined) return hashToken(token.revealText());
  let digits = '';
  for (let rest = toBigInt(Buffer.from(encoded, 'base64url')); digits.length < stampLength; rest /= 62n)
    digits = stampDigits.charAt(Number(rest % 62n)) + digits;
  return hashToken(text).slice(0, -stampLength) + digits;
}

function hashToken(text: string): string {
  return generateAccessor(() => hash('sha512', `accessor ${text}`, 'buffer'));
}

/** The salt also derives token IDs. No token contains a space, so no ID is a valid MAC. */
function computeMac(salt: Uint8Array, accessor: string, callerId: string): bigint {
  const message = `stamp ${accessor.slice(0, -stampLength)} ${callerId}`;
  return toBigInt(createHmac('sha256', loadSymmetricKey(salt)).update(message).digest()) % stampModulus;
}

const toBigInt = (bytes: Buffer): bigint => BigInt(`0x${bytes.toString('hex')}`);

import type { Fingerprints } from './fingerprint.ts';

/** Matches Vault's token formats, but not host names such as `s.example.com`. */
const tokenForm = /(?<![\w.-])(?:hv[sbr]\.[\w-]{20,}|[sbr]\.[A-Za-z0-9]{24}(?![\w.-]))/g;
/**
 * Matches a token that older clients put in the path. It can have any format, because `auth/token/create` accepts
 * custom tokens.
 */
const tokenPath = /(?<=auth\/token\/(?:lookup|renew|revoke|revoke-orphan)\/)[^"\s]+/g;

/** Replaces every token in a path or error message with its fingerprint. */
export function hideTokens(fingerprints: Fingerprints, text: string): string {
  const fingerprintOf = (token: string): string => fingerprints.ofBytes(Buffer.from(token));
  // Most paths contain no token, and a substring check is cheaper than a regular expression.
  const named = text.includes('auth/token/') ? text.replace(tokenPath, fingerprintOf) : text;
  return named.includes('.') ? named.replace(tokenForm, fingerprintOf) : named;
}

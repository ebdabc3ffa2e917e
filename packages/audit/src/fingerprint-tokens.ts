import type { AuditHasher } from './audit-hasher.ts';

/** Matches Vault's token formats, but not host names such as `s.example.com`. */
const tokenPattern = /(?<![\w.-])(?:hv[sbr]\.[\w-]{20,}|[sbr]\.[A-Za-z0-9]{24}(?![\w.-]))/g;
/**
 * Matches the token in request paths such as `auth/token/lookup/<token>`, which older clients use. Custom tokens can
 * have any format.
 */
const tokenPathPattern = /(?<=auth\/token\/(?:lookup|renew|revoke|revoke-orphan)\/)[^"\s]+/g;

/** Replaces every token in a path or error message with its fingerprint (HMAC). */
export function replaceTokensWithHmacs(fingerprints: AuditHasher, text: string): string {
  const hashToken = (token: string): string => fingerprints.hashBytes(Buffer.from(token));
  // Check for the substring first. Most paths contain no token, and this check is cheaper than the regular expression.
  const result = text.includes('auth/token/') ? text.replace(tokenPathPattern, hashToken) : text;
  return result.includes('.') ? result.replace(tokenPattern, hashToken) : result;
}

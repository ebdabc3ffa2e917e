import type { Json } from '@lockstep/contract/json';

const sensitiveName =
  /(?:^|_)(?:password|password_hash|bindpass|secret|secret_id|token|jwt|key|pem_bundle|credentials|headers|data)$/;
/** Matches private keys, and `user:password@host`, `password=…` or `secret=…` unless the value is a template. */
const sensitiveText = /:(?!\{\{)[^\s:@/]+@|(?:password|secret)=(?!\{\{)|PRIVATE KEY/i;

/** Guesses from names and text whether free-form data, which has no declarations, holds a credential. */
export function looksLikeCredential(name: string, value: Json | undefined): boolean {
  if (typeof value === 'boolean' || value === undefined || value === null) return false;
  if (sensitiveName.test(name)) return true;
  if (typeof value !== 'object') return sensitiveText.test(String(value));
  return Object.entries(value).some(([key, inner]) => looksLikeCredential(key, inner));
}

import type { Json } from '@lockstep/client/client';

const sensitiveName =
  /(?:^|_)(?:password|password_hash|bindpass|secret|secret_id|token|jwt|key|pem_bundle|credentials|headers|data)$/;
/** Matches private keys, and `user:password@host`, `password=…` or `secret=…` unless the value is a template. */
const sensitiveText = /:(?!\{\{)[^\s:@/]+@|(?:password|secret)=(?!\{\{)|PRIVATE KEY/i;

/**
 * Returns whether a field looks like a credential. `lockstep plan` hides such values, because its output often ends up
 * in CI logs.
 */
export function isSensitiveField(field: string, value: Json | undefined): boolean {
  if (typeof value === 'boolean' || value === undefined || value === null) return false;
  if (sensitiveName.test(field)) return true;
  if (typeof value !== 'object') return sensitiveText.test(String(value));
  return Object.entries(value).some(([name, inner]) => isSensitiveField(name, inner));
}

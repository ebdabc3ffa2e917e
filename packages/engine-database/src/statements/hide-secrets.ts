import { redactPrefixes } from '@lockstep/contract/redact';

/**
 * Masks generated passwords in a message. Also masks truncated passwords, because database errors may quote only part
 * of a statement. For stored secrets, use `redact`.
 */
export function redactStatementSecrets(message: string, secrets: readonly string[]): string {
  return redactPrefixes(message, secrets, prefixLengthMin);
}

/** A truncated secret is masked if at least this many of its leading characters appear. */
const prefixLengthMin = 4;

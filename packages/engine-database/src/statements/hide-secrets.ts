import { listEscapedFormsOfSecret } from '@lockstep/contract/redact';

/**
 * Masks generated passwords in a message. Also masks truncated passwords, because database errors may quote only part
 * of a statement. For stored secrets, use `redact`.
 */
export function redactStatementSecrets(message: string, secrets: readonly string[]): string {
  const prefixes = new Set(secrets.flatMap(listEscapedFormsOfSecret).flatMap(listPrefixes));
  // Replace longer prefixes first. A shorter match would leave the rest of the secret visible.
  return [...prefixes]
    .toSorted((one, other) => other.length - one.length)
    .reduce((text, prefix) => text.replaceAll(prefix, '[secret]'), message);
}

function listPrefixes(secret: string): readonly string[] {
  const shortest = Math.min(secret.length, prefixLengthMin);
  return secret === ''
    ? []
    : Array.from({ length: secret.length - shortest + 1 }, (_, index) => secret.slice(0, shortest + index));
}

/** A truncated secret is masked if at least this many of its leading characters appear. */
const prefixLengthMin = 4;

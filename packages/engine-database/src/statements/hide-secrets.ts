import { listEscapedForms } from '@lockstep/contract/redact';

/** Masks generated passwords and their prefixes, because databases quote truncated statements. For stored secrets, use `redact`. */
export function hideSecrets(message: string, secrets: readonly string[]): string {
  const prefixes = new Set(secrets.flatMap(listEscapedForms).flatMap(listPrefixes));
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

/** Length of the shortest prefix that is masked because it would help to guess the secret. */
const prefixLengthMin = 4;

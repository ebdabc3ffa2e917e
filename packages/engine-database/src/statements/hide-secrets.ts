import { escapedForms } from '@lockstep/contract/redact';

/** Masks generated passwords and their prefixes, because databases quote truncated statements. For stored secrets, use `redact`. */
export function hideSecrets(message: string, secrets: readonly string[]): string {
  const beginnings = new Set(secrets.flatMap(escapedForms).flatMap(beginningsOf));
  // Replace longer prefixes first. A shorter match would leave the rest of the secret visible.
  return [...beginnings]
    .toSorted((one, other) => other.length - one.length)
    .reduce((text, beginning) => text.replaceAll(beginning, '[secret]'), message);
}

function beginningsOf(secret: string): readonly string[] {
  const telling = Math.min(secret.length, tellingLength);
  return secret === ''
    ? []
    : Array.from({ length: secret.length - telling + 1 }, (_, at) => secret.slice(0, telling + at));
}

/** Length of the shortest prefix that is masked because it would help to guess the secret. */
const tellingLength = 4;

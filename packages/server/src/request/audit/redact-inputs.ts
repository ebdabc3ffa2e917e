import type { Reply } from '@lockstep/contract/engine';
import { redact } from '@lockstep/contract/redact';

/** Maximum number and total length of the request values that are redacted from a plugin's error. */
const redactedInputsMax = 32;
const redactedInputsLengthMax = 16_384;

/**
 * Removes a request's values from a plugin's error, which may repeat any of them (CVE-2025-4166).
 *
 * @param inputs - Parsed JSON. Its strings and numbers are removed, at any depth.
 * @returns A fixed text if the request has too many values to search for.
 */
export function redactInputs(text: string, inputs: unknown): string {
  const values = new Set<string>();
  let length = 0;
  for (const value of walkValues(inputs)) {
    values.add(value);
    length += value.length;
    if (values.size > redactedInputsMax || length > redactedInputsLengthMax)
      return 'the reason is withheld, because the request is too large to redact';
  }
  return redact(text, [...values]);
}

/** Like {@link redactInputs}, for a plugin's warnings. They become one text, so that their number adds no searches. */
export function redactWarnings(reply: Reply, inputs: unknown): Reply {
  const { warnings = [] } = reply;
  return warnings.length === 0 ? reply : { ...reply, warnings: [redactInputs(warnings.join('\n'), inputs)] };
}

function* walkValues(input: unknown): Generator<string> {
  if (typeof input === 'string' || typeof input === 'number') yield String(input);
  else if (typeof input === 'object' && input !== null)
    for (const member of Object.values(input)) yield* walkValues(member);
}

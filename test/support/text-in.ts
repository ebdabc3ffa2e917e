import type { JsonObject } from '@lockstep/client/client';

/** A text that an answer must have. */
export function textIn(answer: JsonObject, field: string): string {
  const value = answer[field];
  if (typeof value !== 'string') throw new Error(`an answer has no ${field}`);
  return value;
}

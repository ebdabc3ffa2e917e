import { isObject } from '@lockstep/contract/fields';

/** Returns a string field of a response. Throws if it is missing. */
export function text(answer: unknown, field: string): string {
  const value = isObject(answer) ? answer[field] : undefined;
  if (typeof value !== 'string') throw new Error(`response has no string field ${field}`);
  return value;
}

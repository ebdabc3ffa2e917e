import { isObject } from '@lockstep/contract/fields';

/** A text that an answer must have. */
export function text(answer: unknown, field: string): string {
  const value = isObject(answer) ? answer[field] : undefined;
  if (typeof value !== 'string') throw new Error(`an answer has no ${field}`);
  return value;
}

import type { Template, TemplateIdentity } from '@lockstep/contract/identity-template';
import { rulePathLengthMax } from './limits.ts';

/**
 * The path for one identity. Undefined where something is missing, or where a value would make a rule that grants wider than it was
 * written: an empty one, or one with `*`, `+` or `/`. A rule that denies takes every value: it can only deny more.
 */
export function fillIn(
  template: Template,
  identity: TemplateIdentity,
  { isDeny }: { readonly isDeny: boolean },
): string | undefined {
  let path = '';
  for (const part of template) {
    const value = typeof part === 'string' ? part : part(identity);
    if (value === undefined || (typeof part !== 'string' && !isDeny && !isPlain(value))) return undefined;
    path += value;
  }
  return path.length > rulePathLengthMax ? undefined : path;
}

/** A pattern for every path that the template could stand for. A missing value may hold slashes, so nothing after it counts. */
export function widestPath(template: Template, identity: TemplateIdentity): string {
  const values = template.map((part) => (typeof part === 'string' ? part : part(identity)));
  return `${values.slice(0, values.indexOf(undefined)).join('').slice(0, rulePathLengthMax)}*`;
}

function isPlain(value: string): boolean {
  return value !== '' && !/[*+/]/.test(value);
}

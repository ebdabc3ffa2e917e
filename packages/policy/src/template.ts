import type { IdentityTemplate, TemplateIdentity } from '@lockstep/contract/identity-template';
import { rulePathLengthMax } from './limits.ts';

/**
 * Expands a path template for an identity. Returns undefined if a value is missing, the path is too long, or a value
 * could widen a grant (it is empty or contains `*`, `+` or `/`). A `deny` rule accepts such values, because they can
 * only deny more.
 */
export function expandPathTemplate(
  template: IdentityTemplate,
  identity: TemplateIdentity,
  { isDeny }: { readonly isDeny: boolean },
): string | undefined {
  let path = '';
  for (const part of template) {
    const value = typeof part === 'string' ? part : part(identity);
    if (value === undefined || (typeof part !== 'string' && !isDeny && !isSafeSegment(value))) return undefined;
    path += value;
  }
  return path.length > rulePathLengthMax ? undefined : path;
}

/**
 * Returns a glob that covers every possible expansion. It ends at the first missing value, which could contain slashes.
 */
export function getWidestPathPattern(template: IdentityTemplate, identity: TemplateIdentity): string {
  const values = template.map((part) => (typeof part === 'string' ? part : part(identity)));
  return `${values.slice(0, values.indexOf(undefined)).join('').slice(0, rulePathLengthMax)}*`;
}

function isSafeSegment(value: string): boolean {
  return value !== '' && !/[*+/]/.test(value);
}

import type { IdentityTemplate, TemplateIdentity } from '@lockstep/contract/identity-template';
import { rulePathLengthMax } from './limits.ts';

/**
 * Fills in a path template with an identity's attributes. Returns undefined if an attribute is missing or unsafe, or
 * the path is too long.
 *
 * An attribute is unsafe if it is empty or contains `*`, `+` or `/`, because the rule could then grant unintended
 * paths. `deny` rules are exempt from this check, and `allowsSlashes` permits `/`.
 */
export function expandPathTemplate(
  template: IdentityTemplate,
  identity: TemplateIdentity,
  { isDeny, allowsSlashes = false }: { readonly isDeny: boolean; readonly allowsSlashes?: boolean },
): string | undefined {
  const source = isDeny ? (identity.forDenyRules ?? identity) : identity;
  let path = '';
  for (const part of template) {
    const value = typeof part === 'string' ? part : part(source);
    if (value === undefined || (typeof part !== 'string' && !isDeny && !isSafeValue(value, allowsSlashes)))
      return undefined;
    path += value;
  }
  return path.length > rulePathLengthMax ? undefined : path;
}

/**
 * Converts a path template to a glob that matches every possible expansion. A `*` replaces the first unknown identity
 * attribute and everything after it.
 */
export function pathTemplateToGlob(template: IdentityTemplate, identity: TemplateIdentity): string {
  const values = template.map((part) => (typeof part === 'string' ? part : part(identity)));
  return `${values.slice(0, values.indexOf(undefined)).join('').slice(0, rulePathLengthMax)}*`;
}

function isSafeValue(value: string, allowsSlashes: boolean): boolean {
  if (/[*+]/.test(value)) return false;
  // An empty segment, as in `/` or `a/`, would extend `{{name}}*` to the paths of other identities.
  return allowsSlashes ? !value.split('/').includes('') : value !== '' && !value.includes('/');
}

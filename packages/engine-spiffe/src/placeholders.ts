// The `{{identity.…}}` and `{{workload.…}}` placeholders of a role.
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { isLoginPlaceholder, parseIdentityTemplate, type TemplateIdentity } from '@lockstep/contract/identity-template';

/** The source of placeholder values. */
export interface TemplateValues {
  readonly identity: TemplateIdentity;
  /** The values that the caller supplied, by placeholder name, such as `workload.name`. */
  readonly workload: ReadonlyMap<string, string>;
  /** Replaces every missing value. It is set only to validate a role. */
  readonly sample?: string;
}

const placeholderPattern = /\{\{([^{}]*)\}\}/g;

export const isWorkloadPlaceholder = (name: string): boolean => /^workload\.\w+$/.test(name);

export const listPlaceholders = (text: string): readonly string[] =>
  [...text.matchAll(placeholderPattern)].map(([, name = '']) => name.trim());

/** Replaces each placeholder in one pass, so that a value is never expanded again. */
export const replacePlaceholders = (text: string, resolve: (name: string) => string): string =>
  text.replaceAll(placeholderPattern, (_, name: string) => resolve(name.trim()));

/**
 * Throws `invalid-input`, naming `field`, if the placeholder is unknown, and also if the caller has no value for it.
 */
export function requirePlaceholderValue(field: string, name: string, values: TemplateValues): string {
  const refuse = (rule: string): never => {
    throw fieldError(field, rule);
  };
  if (isWorkloadPlaceholder(name))
    return values.workload.get(name) ?? refuse(`uses {{${name}}}, which must then also be part of the SPIFFE ID`);
  const lookup = parseIdentityTemplate(`{{${name}}}`, refuse)?.find((part) => typeof part === 'function');
  const value = lookup?.(values.identity) ?? values.sample;
  if (value !== undefined) return value;
  const token = isLoginPlaceholder(name)
    ? 'from a login at that mount, whose metadata has it'
    : 'whose entity is in this namespace and has it';
  throw new LockstepError(
    'invalid-input',
    `the role needs {{${name}}}, which the caller's identity lacks; use a token ${token}`,
  );
}

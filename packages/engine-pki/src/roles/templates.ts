// Identity templates in a role's allowed domains and URIs, such as `{{identity.entity.name}}.example.com`.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { emptyIdentity, parseIdentityTemplate, type TemplateIdentity } from '@lockstep/contract/identity-template';
import type { Role } from '../facts.generated.ts';
import { type NameRules, parseNameRules } from './name-rules.ts';
import type { ParsedRole } from './role-profile.ts';

/** Throws `invalid-input` if a template is malformed or refers to an unknown identity field. */
export function checkTemplates(role: Role): void {
  if (role.allowed_domains_template) for (const domain of role.allowed_domains) parse('allowed_domains', domain);
  if (role.allowed_uri_sans_template) for (const uri of role.allowed_uri_sans) parse('allowed_uri_sans', uri);
}

/** Expands a role's name rules for the caller. Drops templates for which the caller's identity has no value. */
export function resolveNameRules({ caller }: Call, { role, names }: ParsedRole): NameRules {
  if (!role.allowed_domains_template && !role.allowed_uri_sans_template) return names;
  const identity = caller?.identity ?? emptyIdentity;
  const expandAll = (field: string, texts: readonly string[]): readonly string[] =>
    texts.flatMap((text) => expandTemplate(field, text, { identity, role }) ?? []);
  return parseNameRules({
    ...role,
    ...(role.allowed_domains_template ? { allowed_domains: expandAll('allowed_domains', role.allowed_domains) } : {}),
    ...(role.allowed_uri_sans_template
      ? { allowed_uri_sans: expandAll('allowed_uri_sans', role.allowed_uri_sans) }
      : {}),
  });
}

function expandTemplate(
  field: string,
  text: string,
  { identity, role }: { readonly identity: TemplateIdentity; readonly role: Role },
): string | undefined {
  const template = parse(field, text);
  if (template === undefined) return text;
  let result = '';
  for (const part of template) {
    const value = typeof part === 'string' ? part : part(identity);
    if (typeof part !== 'string' && !isSafeValue(value, role)) return undefined;
    result += value;
  }
  return result;
}

/**
 * Reports whether an identity value is safe to substitute. An empty value could allow the parent domain, and a `*`
 * could allow every name.
 */
function isSafeValue(value: string | undefined, role: Role): boolean {
  if (value === undefined || value === '') return false;
  return !value.includes('*') || role.allow_globs_in_identity_templates;
}

function parse(field: string, text: string): ReturnType<typeof parseIdentityTemplate> {
  return parseIdentityTemplate(text, (rule) => {
    throw new LockstepError('invalid-input', `${field}: "${text}" ${rule}`, { field });
  });
}

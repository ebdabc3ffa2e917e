// Expands identity templates in roles, such as `allowed_users={{identity.entity.name}}`.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { emptyIdentity, parseIdentityTemplate, type TemplateIdentity } from '@lockstep/contract/identity-template';
import type { Role } from './facts.generated.ts';
import { splitCommaList } from './comma-list.ts';

/** Throws `invalid-input` if a template is malformed or is used in an OTP role. */
export function checkTemplates(role: Role): void {
  if (role.keyType === 'otp' && (role.defaultUserTemplate || role.allowedUsersTemplate))
    throw new LockstepError('invalid-input', 'identity templates need key_type ca');
  expandRoleTemplates(role, emptyIdentity);
}

/** Expands the role's templates with the caller's identity. Drops entries whose value is missing or unsafe. */
export function resolveRoleForCaller({ caller }: Call, role: Role): Role {
  return expandRoleTemplates(role, caller?.identity ?? emptyIdentity);
}

function expandRoleTemplates(role: Role, identity: TemplateIdentity): Role {
  // Users can often influence their own name or metadata. Reject values such as `ada,root` or `*`, which would allow
  // extra principals.
  const isSafe = (value: string): boolean =>
    value === value.trim() &&
    (role.allowsTemplateCommas || !value.includes(',')) &&
    (role.allowsTemplateWildcards || !/[*?]/.test(value));
  const list = (isTemplate: boolean, text: string): string =>
    isTemplate
      ? splitCommaList(text)
          .map((part) => expandTemplate(part, identity, isSafe) ?? '')
          .join(',')
      : text;
  return {
    ...role,
    defaultUser: list(role.defaultUserTemplate, role.defaultUser),
    allowedUsers: list(role.allowedUsersTemplate, role.allowedUsers),
    allowedDomains: list(role.allowedDomainsTemplate, role.allowedDomains),
    // Require a principal if the default user is a template. The template could expand to nothing, and a certificate
    // without principals is valid for every user.
    allowsEmptyPrincipals: role.allowsEmptyPrincipals && !(role.defaultUserTemplate && role.defaultUser !== ''),
    defaultExtensions: role.defaultExtensions.flatMap(({ name, value: text }) => {
      const value = role.defaultExtensionsTemplate ? expandTemplate(text, identity, () => true) : text;
      return value === undefined ? [] : [{ name, value }];
    }),
  };
}

function expandTemplate(
  text: string,
  identity: TemplateIdentity,
  isSafe: (value: string) => boolean,
): string | undefined {
  const template = parseIdentityTemplate(text, (rule) => {
    throw new LockstepError('invalid-input', `template "${text}" ${rule}`);
  });
  const parts = (template ?? [text]).map((part) => {
    if (typeof part === 'string') return part;
    const value = part(identity) ?? '';
    return value !== '' && isSafe(value) ? value : undefined;
  });
  return parts.includes(undefined) ? undefined : parts.join('');
}

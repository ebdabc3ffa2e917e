// Derives a workload's SPIFFE ID and DNS names from a role. A substituted value is exactly one path segment or DNS
// label, so it cannot change the structure of a name (CVE-2021-27099).
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { emptyIdentity } from '@lockstep/contract/identity-template';
import { isPathSegment, parseSpiffeId, pathSegmentRule, spiffeScheme } from '@lockstep/spiffe/spiffe-id';
import { normalizeHostname } from '@lockstep/x509/hostnames';
import { type ClaimsTemplate, parseClaimsTemplate, renderClaims } from './claims-template.ts';
import type { Role } from './facts.generated.ts';
import {
  isWorkloadPlaceholder,
  listPlaceholders,
  replacePlaceholders,
  requirePlaceholderValue,
  type TemplateValues,
} from './placeholders.ts';

/** A role with its parsed template. */
export interface ParsedRole extends Role {
  readonly claims: ClaimsTemplate;
  /** The `workload.…` placeholders of the ID, in order. */
  readonly workloadPlaceholders: readonly string[];
}

export function parseRole(role: Role): ParsedRole {
  const claims = parseClaimsTemplate(role.template);
  const workloadPlaceholders = [...new Set(listPlaceholders(claims.subject).filter(isWorkloadPlaceholder))];
  return { ...role, claims, workloadPlaceholders };
}

/**
 * Throws `invalid-input` unless the role yields valid names for some caller, and different names for different values.
 */
export function validateRoleNames(role: ParsedRole, trustDomain: string): void {
  const { claims, workloadPlaceholders, allowedWorkloads } = role;
  // With `{{a}}-{{b}}`, the values `x-y` and `z` would give the same name as `x` and `y-z`.
  const isAmbiguous = (part: string): boolean => listPlaceholders(part).length > 1;
  const split = (text: string, separator: string): readonly string[] =>
    replacePlaceholders(text, () => '{{}}').split(separator);
  if (split(claims.subject, '/').some(isAmbiguous))
    throw fieldError('template', 'must have at most one placeholder in each path segment of the SPIFFE ID');
  if (role.dnsNames.some((name) => split(name, '.').some(isAmbiguous)))
    throw fieldError('dns_names', 'must have at most one placeholder in each label');
  if (workloadPlaceholders.length > 0 && allowedWorkloads.length === 0)
    throw fieldError('allowed_workloads', 'is required if the SPIFFE ID has {{workload.…}} placeholders');
  if (workloadPlaceholders.length === 0 && allowedWorkloads.length > 0)
    throw fieldError('allowed_workloads', 'needs a placeholder such as {{workload.name}} in the SPIFFE ID');
  const workload = new Map(workloadPlaceholders.map((name) => [name, 'a']));
  const values = { identity: emptyIdentity, workload, sample: 'a' };
  renderSpiffeId(role, trustDomain, values);
  renderDnsNames(role, values);
  renderClaims(claims, values, 0);
}

/**
 * Checks the `workload` field of a request against the role, and returns its values by placeholder name.
 *
 * @throws {LockstepError} `invalid-input` if a value is missing, unknown or malformed, or the role does not allow the
 *   workload.
 */
export function parseWorkload(role: ParsedRole, given: { readonly [key: string]: string }): TemplateValues['workload'] {
  const workload = new Map(Object.entries(given).map(([key, value]) => [`workload.${key}`, value]));
  const unknown = [...workload.keys()].find((name) => !role.workloadPlaceholders.includes(name));
  if (unknown !== undefined) throw fieldError('workload', `sets ${unknown}, which role "${role.name}" does not use`);
  const path = role.workloadPlaceholders
    .map((name) => {
      const value = workload.get(name);
      if (value === undefined) throw fieldError('workload', `must set ${name} for role "${role.name}"`);
      if (!isPathSegment(value)) throw fieldError('workload', `must set ${name} to ${pathSegmentRule}`);
      return value;
    })
    .join('/');
  if (path !== '' && !role.allowedWorkloads.some((pattern) => matchesGlob(pattern, path)))
    throw fieldError('workload', `"${path}" is not in the allowed_workloads of role "${role.name}"`);
  return workload;
}

export function renderSpiffeId(
  { claims: { subject } }: ParsedRole,
  trustDomain: string,
  values: TemplateValues,
): string {
  const prefix = `${spiffeScheme}${trustDomain}/`;
  const template = subject.startsWith(spiffeScheme) ? subject : `${prefix}${subject.replace(/^\//, '')}`;
  if (!template.startsWith(prefix)) throw fieldError('template', `must have a SPIFFE ID that starts with ${prefix}`);
  const uri = replacePlaceholders(template, (name) => {
    const value = requirePlaceholderValue('template', name, values);
    if (isPathSegment(value)) return value;
    throw new LockstepError('invalid-input', `the value of {{${name}}} must be ${pathSegmentRule}`);
  });
  if (parseSpiffeId(uri) === undefined)
    throw fieldError(
      'template',
      `must give a SPIFFE ID of at most 2048 characters, each part of whose path is ${pathSegmentRule}`,
    );
  return uri;
}

export function renderDnsNames({ dnsNames }: ParsedRole, values: TemplateValues): readonly string[] {
  return dnsNames.map((template) => {
    const text = replacePlaceholders(template, (name) => {
      const value = requirePlaceholderValue('dns_names', name, values);
      // Upper case is refused, because the workloads `Web` and `web` would share a DNS name.
      if (/^[a-z\d-]+$/.test(value)) return value;
      throw new LockstepError(
        'invalid-input',
        `the value of {{${name}}} must be one DNS label of lower-case letters, digits and "-"`,
      );
    });
    const name = normalizeHostname(text);
    if (name === undefined) throw fieldError('dns_names', `gives "${text}", which is not a hostname`);
    return name;
  });
}

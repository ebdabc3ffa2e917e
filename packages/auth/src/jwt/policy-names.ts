import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { parsePolicyName } from '@lockstep/contract/policy-name';

const placeholder = /\{\{\s*\.([\w.-]+)\s*\}\}/g;

/** Rejects policy name templates that have unsupported placeholders or cannot produce a valid name. */
export function validatePolicyTemplates(names: readonly string[]): void {
  for (const name of names) {
    const plain = name.replaceAll(placeholder, 'a');
    if (/\{\{|\}\}/.test(plain))
      throw fieldError('token_policies', `has "${name}": only {{.claim}} is filled in, as in repo-{{.repository}}`);
    if (parsePolicyName('token_policies', plain) === 'root')
      throw fieldError('token_policies', 'cannot have "root": no login gives a root token');
  }
}

/**
 * Substitutes claims into policy name templates. Throws if a name resolves to `root` or a claim is missing. Skipping
 * such a policy would be unsafe, because it might contain a deny rule.
 */
export function renderPolicyNames(names: readonly string[], claims: JsonObject): readonly string[] {
  const filled = names.map((name) => {
    const rendered = name.replaceAll(placeholder, (_all, path: string) => requireClaimText(claims, path));
    const policy = parsePolicyName(`the policy "${name}" with the token's claims`, rendered);
    if (policy === 'root') throw new LockstepError('invalid-input', 'no login gives a root token');
    return policy;
  });
  return [...new Set(filled)].sort();
}

function requireClaimText(claims: JsonObject, path: string): string {
  let value: unknown = claims;
  for (const part of path.split('.')) value = isObject(value) && Object.hasOwn(value, part) ? value[part] : undefined;
  if (typeof value === 'string' && value !== '') return value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  throw new LockstepError('invalid-input', `claim "${path}", which a policy of the role names, is missing`);
}

import { resolveClaimPlaceholder } from '@lockstep/contract/claim-placeholder';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { emptyIdentity, type TemplateIdentity } from '@lockstep/contract/identity-template';
import { type JsonObject, tryParseJsonObject } from '@lockstep/contract/json';
import { chargeWorkBudget } from '@lockstep/contract/work-budget';

/** Claims that a template must not set. */
const reservedClaims = ['iat', 'aud', 'exp', 'iss', 'sub', 'namespace', 'nonce', 'auth_time', 'at_hash', 'c_hash'];

/** Validates a claims template, which may be base64-encoded, and returns its text. */
export function validateClaimsTemplate(given: string): string {
  const decoded = Buffer.from(given, 'base64').toString();
  const template = /^[\w+/\s]+(?:=+\s*)?$/.test(given) && decoded.trimStart().startsWith('{') ? decoded : given;
  rejectQuotedPlaceholders(template);
  if (template !== '') renderClaims(template, { identity: emptyIdentity, nowMs: 0 });
  return template;
}

/**
 * An empty list or object is valid inside a string, so a trial without an identity does not find these.
 * A time is a number.
 */
function rejectQuotedPlaceholders(template: string): void {
  for (const [, quoted = ''] of template.matchAll(/\{\{[^{}]*\}\}|"((?:[^"\\]|\\.)*)"/gs)) {
    const [placeholder] = /\{\{\s*identity\.[^{}]*\}\}/.exec(quoted) ?? [];
    if (placeholder !== undefined)
      throw fieldError(
        'template',
        `has ${placeholder} inside a string; remove the quotes, because it becomes a complete JSON value`,
      );
  }
}

/** Renders a JSON claims template by replacing each `{{…}}` placeholder with a JSON value from the identity. */
export function renderClaims(
  template: string,
  { identity, nowMs }: { readonly identity: TemplateIdentity; readonly nowMs: number },
): JsonObject {
  if (template === '') return {};
  if (template.split('{{').length !== template.split('}}').length)
    throw new LockstepError('invalid-input', 'error parsing template: unbalanced templating characters');
  const filled = template.replaceAll(/\{\{(.*?)\}\}/gs, (_all, name: string) => {
    const json = JSON.stringify(resolveClaimPlaceholder(name.trim(), { identity, nowMs }));
    chargeWorkBudget('expanding identity templates', 50 * json.length);
    return json;
  });
  const claims = parseClaims(filled);
  const reserved = reservedClaims.find((name) => Object.hasOwn(claims, name));
  if (reserved !== undefined)
    throw new LockstepError(
      'invalid-input',
      `top level key "${reserved}" not allowed. Restricted keys: ${reservedClaims.join(', ')}`,
    );
  return claims;
}

function parseClaims(text: string): JsonObject {
  const claims = tryParseJsonObject(text);
  if (claims !== undefined) return claims;
  throw fieldError('template', 'must be a JSON object in which each {{…}} placeholder is a complete value');
}

// A role's template: the JSON claims of a JWT-SVID, whose `sub` is also the ID of an X.509-SVID.
import { resolveClaimPlaceholder } from '@lockstep/contract/claim-placeholder';
import { fieldError } from '@lockstep/contract/errors';
import { type JsonObject, tryParseJsonObject } from '@lockstep/contract/json';
import { spiffeScheme } from '@lockstep/spiffe/spiffe-id';
import {
  isWorkloadPlaceholder,
  requirePlaceholderValue,
  replacePlaceholders,
  type TemplateValues,
} from './placeholders.ts';

/** Maximum length of a JWT's claims. Placeholders for groups and metadata can expand to megabytes. */
const claimsLengthMax = 16 * 1024;

export interface ClaimsTemplate {
  /** A JSON object, except that a value may be a placeholder without quotes. */
  readonly text: string;
  /** The template of the ID, or of its path. */
  readonly subject: string;
}

/** Claims that the engine sets. */
const reservedClaims = ['iss', 'aud', 'iat', 'exp', 'jti', 'vault'];

/** Matches a JSON string or a placeholder outside strings, with the colon that follows if it is a member's name. */
const tokenPattern = /(?:("(?:[^"\\]|\\.)*")|\{\{([^{}]*)\}\})(\s*:)?/g;

/**
 * Parses a template. As in Vault, it may be in base64 or lack the outer braces.
 * A SPIFFE ID or a path with a leading slash stands for a template with only `sub`.
 *
 * @throws {LockstepError} `invalid-input` if the template is not such an object, lacks `sub` or sets a reserved claim.
 */
export function parseClaimsTemplate(given: string): ClaimsTemplate {
  const text = toObjectText(given.trim());
  const claims = parseObject(
    text.replaceAll(
      tokenPattern,
      (token, quoted: string | undefined, _bare: string | undefined, colon: string | undefined) => {
        if (colon !== undefined && token.includes('{{'))
          throw fieldError('template', "must not have a placeholder in a claim's name");
        return quoted === undefined ? JSON.stringify(token) : token;
      },
    ),
  );
  const reserved = reservedClaims.find((name) => Object.hasOwn(claims, name));
  if (reserved !== undefined) throw fieldError('template', `must not set the claim "${reserved}"; the engine sets it`);
  const subject = claims['sub'];
  if (typeof subject !== 'string')
    throw fieldError('template', 'must have a "sub" claim with the SPIFFE ID or its path');
  return { text, subject };
}

function toObjectText(given: string): string {
  if (given.startsWith(spiffeScheme) || given.startsWith('/')) return JSON.stringify({ sub: given });
  const text = /^[\w+/\s]+={0,2}$/.test(given) ? Buffer.from(given, 'base64').toString().trim() : given;
  return text.startsWith('"') ? `{${text}}` : text;
}

/**
 * Returns the claims for one caller. Values are inserted as JSON, so a value cannot add a claim.
 *
 * @throws {LockstepError} `invalid-input` if a placeholder inside a string has no value, or the claims are too long.
 */
export function renderClaims({ text }: ClaimsTemplate, values: TemplateValues, nowMs: number): JsonObject {
  const resolve = (name: string): string => requirePlaceholderValue('template', name, values);
  let length = 0;
  const json = text.replaceAll(
    tokenPattern,
    (token, quoted: string | undefined, bare: string | undefined, colon: string | undefined) => {
      const name = (bare ?? '').trim();
      const value =
        quoted !== undefined
          ? replacePlaceholders(JSON.parse(quoted), resolve)
          : isWorkloadPlaceholder(name)
            ? resolve(name)
            : resolveClaimPlaceholder(name, { identity: values.identity, nowMs });
      const encoded = colon === undefined ? JSON.stringify(value) : token;
      length += encoded.length;
      if (length > claimsLengthMax) throw fieldError('template', `expands to more than ${claimsLengthMax} characters`);
      return encoded;
    },
  );
  return parseObject(json);
}

function parseObject(text: string): JsonObject {
  const claims = tryParseJsonObject(text);
  if (claims !== undefined) return claims;
  throw fieldError('template', 'must be a SPIFFE ID, or a JSON object such as {"sub": "spiffe://example.org/web"}');
}

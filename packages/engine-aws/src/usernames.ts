import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { renderTemplate } from '@lockstep/username-template/render';
import {
  generateHmacTaggedName,
  listUsernameKeys,
  usernameHmacTagLength,
} from '@lockstep/username-template/tagged-usernames';
import { federationToken, usernameLengthMax } from './limits.ts';

/** Vault's default. Clients compare it with the value that they read. */
export const defaultUsernameTemplate =
  '{{ if (eq .Type "STS") }}{{ printf "vault-%s-%s"  (unix_time) (random 20) | truncate 32 }}' +
  '{{ else }}{{ printf "vault-%s-%s-%s" (printf "%s-%s" (.DisplayName) (.PolicyName) | truncate 42) ' +
  '(unix_time) (random 20) | truncate 64 }}{{ end }}';

/** Has the same result, except that a long name loses part of the display name instead of its tag. */
const taggedTemplate = defaultUsernameTemplate.replace('truncate 42', 'truncate 26');

/** Replaces the characters that IAM does not allow in a name. */
export const normalizeName = (text: string): string => text.replaceAll(/[^\w+=,.@-]/g, '_');

/**
 * Generates the name of an IAM user or a session.
 *
 * A user's name has a tag by which the mount recognizes it. A path would serve too, but it is part of the user's ARN,
 * and IAM policies that were written for Vault allow only `user/vault-*`.
 *
 * @param template - Empty for the default.
 */
export function generateName(
  call: Call,
  {
    template,
    role,
    kind,
  }: { readonly template: string; readonly role: string; readonly kind: 'user' | 'session' | 'federation' },
): string {
  const isUser = kind === 'user';
  const lengthMax = kind === 'federation' ? federationToken.nameLengthMax : usernameLengthMax;
  const key = isUser ? listUsernameKeys(call).at(-1) : undefined;
  const name = renderTemplate(template || (isUser ? taggedTemplate : defaultUsernameTemplate), {
    fields: {
      Type: kind === 'federation' ? 'STS' : 'IAM',
      DisplayName: normalizeName(call.caller?.displayName ?? ''),
      PolicyName: normalizeName(role),
    },
    randomString: (length) =>
      key === undefined ? generateAlphanumeric(call.random, length) : generateHmacTaggedName(key, call.random, length),
    nowMs: call.now,
  });
  if (name === '' || name.length > lengthMax || name !== normalizeName(name))
    throw new LockstepError(
      'failed-precondition',
      `username_template produced "${name}"; IAM allows 1 to ${lengthMax} letters, digits and _+=,.@-`,
    );
  // The revocation of a lease deletes the user of that name, even if the request did not get as far as creating it.
  // A name must therefore differ from that of the adjacent second in the same minute.
  const adjacentMs = call.now + (call.now % 2_000 < 1_000 ? 1_000 : -1_000);
  if (isUser && template !== '' && name === renderSample(template, call.caller?.displayName ?? '', role, adjacentMs))
    throw new LockstepError(
      'failed-precondition',
      `username_template repeatedly produces "${name}", which may be another user's name; add {{random 20}} where it is not truncated`,
    );
  return name;
}

/**
 * Validates a template, and returns a warning if the names of IAM users would have no tag.
 *
 * @throws {LockstepError} `invalid-input` if the template is malformed.
 */
export function checkUsernameTemplate(template: string): readonly string[] {
  try {
    if (new RegExp(`x{${usernameHmacTagLength}}`, 'i').test(renderSample(template, 'a', 'b', 0))) return [];
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    throw fieldError('username_template', `cannot be used: ${cause.message}`, { cause });
  }
  return ['username_template lacks {{random 20}}, so IAM users whose leases are lost in a restore will not be deleted'];
}

function renderSample(template: string, displayName: string, role: string, nowMs: number): string {
  const fields = { Type: 'IAM', DisplayName: normalizeName(displayName), PolicyName: normalizeName(role) };
  return renderTemplate(template, { fields, randomString: (length) => 'x'.repeat(length), nowMs });
}

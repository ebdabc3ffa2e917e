import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { DatabaseKind } from '@lockstep/database-plugin/database';
import { readStringSetting } from '../connections/detail-fields.ts';
import type { Connection } from '../facts.generated.ts';
import { leasedUserStorageKey } from '../keys.ts';
import { renderParsedTemplate, renderTemplate } from '@lockstep/username-template/render';
import { parseTemplate, type Template } from '@lockstep/username-template/template';
import {
  generateHmacTaggedName,
  listUsernameKeys,
  usernameHmacTagLength,
} from '@lockstep/username-template/tagged-usernames';

/** Maximum length of a username template. */
const usernameTemplateLengthMax = 1024;

/** Generates a username from the role's template, the connection's, or the database type's default, in that order. */
export function generateUsername(
  call: Call,
  options: {
    readonly connection: Connection;
    readonly kind: DatabaseKind;
    readonly roleName: string;
    /** Role-specific username template. */
    readonly template?: string | undefined;
  },
): string {
  const connectionTemplate = readStringSetting(JSON.parse(options.connection.details), 'username_template');
  const template = parseTemplate(options.template || connectionTemplate || options.kind.usernameTemplate);
  const mark = listUsernameKeys(call).at(-1);
  // Display names of users and pods can contain characters that are invalid in a username.
  const fields = {
    DisplayName: (call.caller?.displayName ?? '').replace(/[^\w.@-]/g, '-'),
    RoleName: options.roleName,
  };
  const { kind } = options;
  const bytesMax = kind.truncatesUsernames === true ? kind.usernameLengthMax : undefined;
  const rendered = renderParsedTemplate(template, {
    fields,
    randomString: (length) =>
      mark === undefined
        ? generateAlphanumeric(call.random, length)
        : generateHmacTaggedName(mark, call.random, length),
    nowMs: call.now,
  });
  const username = truncateUtf8(rendered, bytesMax);
  if (isConstantTemplate(template, fields, bytesMax))
    throw new LockstepError('failed-precondition', `username_template ${constantTemplateMessage}: "${username}"`);
  if (call.state.get(leasedUserStorageKey(username)) !== undefined)
    throw new LockstepError('failed-precondition', `username_template produced "${username}", which is already leased`);
  if (username.length > 0 && Buffer.byteLength(username) <= kind.usernameLengthMax) return username;
  throw new LockstepError(
    'failed-precondition',
    `username_template produced a name of ${username.length} characters: the length must be from 1 to ${kind.usernameLengthMax}`,
  );
}

/** Throws `invalid-input` if the template is too long, is malformed or always produces the same name. */
export function checkUsernameTemplate(template: string): void {
  if (template.length > usernameTemplateLengthMax)
    throw fieldError('username_template', `must be at most ${usernameTemplateLengthMax} characters long`);
  try {
    if (template !== '' && isConstantTemplate(parseTemplate(template), { DisplayName: 'x', RoleName: 'x' }))
      throw new LockstepError('invalid-input', `it ${constantTemplateMessage}`);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    throw fieldError('username_template', `can't be used: ${error.message}`);
  }
}

/** Returns a warning if the names from a valid template lack the tag by which the scan recognizes orphaned accounts. */
export function findTemplateWarning(field: string, template: string, kind: DatabaseKind): string | undefined {
  const tag = 'q'.repeat(usernameHmacTagLength);
  const randomString = (length: number): string => (length < tag.length ? '' : tag).padStart(length, 'y');
  const sample = renderTemplate(template, { fields: { DisplayName: 'x', RoleName: 'x' }, randomString, nowMs: 1e12 });
  const name = truncateUtf8(sample, kind.usernameLengthMax);
  if (template === '' || name.toLowerCase().includes(tag)) return undefined;
  return `${field} lacks a whole {{random 20}}, so orphaned accounts, such as those whose leases are lost in a restore, will not be dropped`;
}

const constantTemplateMessage = 'produces the same name every time; add {{random 20}} where it is not truncated';

/**
 * Returns whether the template always produces the same username. Such a template is unsafe: if the account already
 * exists, creation fails and the cleanup drops that account.
 */
function isConstantTemplate(
  template: Template,
  fields: { readonly [name: string]: string },
  bytesMax?: number,
): boolean {
  const [one, other] = ['x', 'y'].map((letter, index) =>
    truncateUtf8(
      renderParsedTemplate(template, { fields, randomString: (length) => letter.repeat(length), nowMs: index * 1e12 }),
      bytesMax,
    ),
  );
  return one === other;
}

/** Truncates text at a character boundary, as PostgreSQL does with identifiers. */
function truncateUtf8(text: string, bytesMax: number | undefined): string {
  return bytesMax === undefined ? text : text.slice(0, new TextEncoder().encodeInto(text, Buffer.alloc(bytesMax)).read);
}

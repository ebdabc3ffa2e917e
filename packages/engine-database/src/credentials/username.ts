import { drawName } from '@lockstep/contract/draw-name';
import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { DatabaseKind } from '@lockstep/database-plugin/database';
import { textDetail } from '../connections/detail-fields.ts';
import type { Connection } from '../facts.generated.ts';
import { markKey, userKey } from '../keys.ts';
import { templateLengthMax } from '../limits.ts';
import { renderTemplate } from '../templates/render.ts';
import { drawMarked } from './marks.ts';

/** A new account's name, by the connection's template or the one that its kind of database has. */
export function drawUsername(
  call: Call,
  of: {
    readonly connection: Connection;
    readonly kind: DatabaseKind;
    readonly roleName: string;
    /** The role's own. */
    readonly template?: string | undefined;
  },
): string {
  const ofConnection = textDetail(JSON.parse(of.connection.details), 'username_template');
  const template = of.template || ofConnection || of.kind.usernameTemplate;
  const mark = call.state.get(markKey);
  // Names of people and pods hold what an account's name can't.
  const fields = {
    DisplayName: (call.caller?.displayName ?? '').replace(/[^\w.@-]/g, '-'),
    RoleName: of.roleName,
  };
  const username = renderTemplate(template, {
    fields,
    draw: (length) => (mark === undefined ? drawName(call.random, length) : drawMarked(mark, call.random, length)),
    nowMs: call.now,
  });
  if (isAlwaysSame(template, fields))
    throw new LockstepError('failed-precondition', `username_template ${alwaysSame}: "${username}"`);
  if (call.state.get(userKey(username)) !== undefined)
    throw new LockstepError('failed-precondition', `username_template comes to "${username}", which is leased already`);
  if (username.length > 0 && Buffer.byteLength(username) <= of.kind.usernameLengthMax) return username;
  throw new LockstepError(
    'failed-precondition',
    `username_template comes to a name of ${username.length} characters: it must have from 1 to ${of.kind.usernameLengthMax}`,
  );
}

/** Throws `invalid-input` for what no name could be drawn by. */
export function checkUsernameTemplate(template: string): void {
  if (template.length > templateLengthMax)
    throw fieldError('username_template', `must be at most ${templateLengthMax} characters long`);
  try {
    if (template !== '' && isAlwaysSame(template, { DisplayName: 'x', RoleName: 'x' }))
      throw new LockstepError('invalid-input', `it ${alwaysSame}`);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    throw fieldError('username_template', `can't be used: ${error.message}`);
  }
}

const alwaysSame = 'comes to the same name each time, and needs {{random 20}} where it is not cut off';

/** Then an account that is there already, and is somebody's, would be dropped with the lease of one that could not be made. */
function isAlwaysSame(template: string, fields: { readonly [name: string]: string }): boolean {
  const [one, other] = ['x', 'y'].map((letter, at) =>
    renderTemplate(template, { fields, draw: (length) => letter.repeat(length), nowMs: at * 1e12 }),
  );
  return one === other;
}

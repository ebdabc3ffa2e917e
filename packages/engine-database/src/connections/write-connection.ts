import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { requireKind, versionFor } from '../databases.ts';
import type { Connection, DatabaseFact } from '../facts.generated.ts';
import { connectionKey, markKey } from '../keys.ts';
import { detailsLengthMax, markKeyBytes, urlLengthMax } from '../limits.ts';
import { checkUsernameTemplate } from '../credentials/username.ts';
import { type connectionFields, ownFields } from './connection-fields.ts';
import { textDetail } from './detail-fields.ts';
import { findConnection } from './find-connection.ts';
import { passwordInUrl } from './password-in-url.ts';
import { requireRotatable } from './rotate-root.ts';
import { changedPlan, isPlanned, isSamePlan, nextRotationMs, noPlan } from '../rotations/rotation-plan.ts';
import { because, tryDatabase } from './open-databases.ts';

/**
 * Creates a connection or updates the provided fields. Verifies the login first, unless `verify_connection` is false.
 */
export async function writeConnection(
  call: Call,
  fields: FieldValues<typeof connectionFields>,
): Promise<Decision<DatabaseFact>> {
  const found = findConnection(call.state, fields.name);
  const before = found?.connection;
  const pluginName = fields.plugin_name ?? before?.pluginName ?? '';
  if (pluginName === '') throw new LockstepError('invalid-input', 'empty plugin name');
  const versionBefore = before?.pluginName === pluginName ? before.pluginVersion : undefined;
  const pluginVersion = (fields.plugin_version ?? versionBefore) || versionFor(call, pluginName);
  requireKind(call, { pluginName, pluginVersion });

  const given = textDetail(fields.details, 'password');
  const plan = changedPlan(before ?? noPlan, fields);
  const details = mergedDetails(before, fields.details);
  const changed: Connection = {
    name: fields.name,
    pluginName,
    pluginVersion,
    details: JSON.stringify(details),
    password: given === '' ? before?.password : Buffer.from(given),
    allowedRoles: fields.allowed_roles ?? before?.allowedRoles ?? [],
    rootRotationStatements: fields.root_rotation_statements ?? before?.rootRotationStatements ?? [],
    passwordPolicy: fields.password_policy ?? before?.passwordPolicy ?? '',
    resets: before?.resets ?? 0,
    // An explicit password supersedes any rotation in progress.
    nextPassword: given === '' ? before?.nextPassword : undefined,
    ...plan,
    isRotationDisabled: fields.disable_automated_rotation ?? before?.isRotationDisabled ?? false,
    // Rewriting the same schedule must not postpone the next rotation.
    rotateAtMs: before !== undefined && isSamePlan(plan, before) ? before.rotateAtMs : nextRotationMs(plan, call.now),
  };
  if (textDetail(details, 'connection_url').length > urlLengthMax)
    throw fieldError('connection_url', `must be at most ${urlLengthMax} characters long`);
  if (changed.details.length > detailsLengthMax)
    throw new LockstepError('too-large', `connection settings must not exceed ${detailsLengthMax} characters`);
  if (isPlanned(plan)) requireRotatable(changed);
  checkUsernameTemplate(textDetail(details, 'username_template'));
  await check(call, changed, fields.verify_connection);
  const isMarkDrawn = call.state.get(markKey) !== undefined;
  return {
    facts: [...(isMarkDrawn ? [] : [markDrawn(call)]), { type: 'connectionWritten', ...changed }],
    expects: [found?.unchanged ?? { kind: 'absent', key: connectionKey(fields.name) }],
    reply: warningsOf(details),
  };
}

function markDrawn(call: Call): DatabaseFact {
  return { type: 'markerKeyGenerated', key: call.random(markKeyBytes) };
}

function mergedDetails(before: Connection | undefined, given: JsonObject): JsonObject {
  const known: JsonObject = before === undefined ? {} : JSON.parse(before.details);
  const own = Object.entries(given).filter(([name]) => !ownFields.has(name));
  return { ...known, ...Object.fromEntries(own) };
}

async function check(call: Call, connection: Connection, isVerified: boolean): Promise<void> {
  try {
    await tryDatabase(call, connection, async (database) => {
      if (isVerified) await database.verify(call.signal);
    });
  } catch (error) {
    // During verification, an unreachable database is a configuration error: return 400, as Vault does.
    if (error instanceof LockstepError && error.code === 'unavailable')
      throw new LockstepError('failed-precondition', `error verifying connection: ${error.message}`);
    throw isVerified && error instanceof LockstepError && error.field === undefined
      ? because(error, 'error verifying connection')
      : error;
  }
}

function warningsOf(details: JsonObject): { readonly warnings?: readonly string[] } {
  const url = textDetail(details, 'connection_url');
  if (passwordInUrl(url) === undefined) return {};
  return {
    warnings: [
      'Password found in connection_url, use a templated url to enable root rotation and prevent read access to password information.',
    ],
  };
}

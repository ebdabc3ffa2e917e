import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { listPageFields } from '@lockstep/contract/list-page';
import { Secret } from '@lockstep/contract/secret';
import { readStringSetting } from '../connections/detail-fields.ts';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { parseCredentialConfig, formatCredentialConfig } from '../credentials/credential-config.ts';
import { buildCredentialFromSecret } from '../credentials/generate-credential.ts';
import type { DatabaseFact, StaticCredential, StaticRole } from '../facts.generated.ts';
import { staticRoleStorageKey, staticRoleStoragePrefix } from '../keys.ts';
import { connectionOrRoleNameLengthMax } from '../limits.ts';
import { listNamesUnderPrefix, nameField } from '../names.ts';
import {
  findRole,
  findStaticRole,
  requireKnownRole,
  requireUniqueRoleName,
  requireRoleFound,
} from '../roles/find-role.ts';
import {
  updateRotationPlan,
  hasAutomaticRotation,
  getNextRotationMs,
  emptyRotationPlan,
  rotationPlanFields,
  formatRotationPlan,
} from '../rotations/rotation-plan.ts';
import { credentialFields } from '../roles/role-routes.ts';
import { createStatementsField } from '../statements/statement-fields.ts';
import { generateNextCredential, finishStaticRoleRotation, rotateStaticRole } from './rotate.ts';

const route = createRouteFactory<DatabaseFact>();
const named = { name: nameField };

const staticRoleFields = {
  name: nameField,
  db_name: textField({ description: 'Name of the database connection', max: connectionOrRoleNameLengthMax }),
  username: textField({ description: 'Name of an existing database account; cannot be changed later' }),
  second_username: textField({
    description: 'Second account; rotations alternate between the two, so each password survives one rotation',
  }),
  ...rotationPlanFields,
  rotation_statements: createStatementsField('Custom statements that rotate the password'),
  ...credentialFields,
};

// biome-ignore format: a table, one row for each route
export const staticRoleRoutes: readonly Route<DatabaseFact>[] = [
  route({ operation: 'list', path: 'static-roles', summary: 'List static roles', fields: listPageFields, handle: async (call, page) => ({ reply: { data: { keys: await listNamesUnderPrefix(call, staticRoleStoragePrefix, page) } } }) }),
  route({ operation: 'write', path: 'static-roles/:name', summary: 'Create or update a static role; creation rotates the password immediately', fields: staticRoleFields, exists: (call, fields) => findStaticRole(call.state, fields.name) !== undefined, handle: writeStaticRole }),
  route({ operation: 'read', path: 'static-roles/:name', summary: 'Read a static role', fields: named, handle: readStaticRole }),
  route({ operation: 'delete', path: 'static-roles/:name', summary: 'Delete a static role, leaving the account and its password unchanged', fields: named, handle: deleteStaticRole }),
  route({ operation: 'read', path: 'static-creds/:name', summary: 'Read a static role\'s current credentials', fields: named, handle: readCredential }),
  route({ operation: 'write', path: 'rotate-role/:name', summary: 'Rotate a static role\'s credentials', fields: named, handle: rotateNow }),
];

async function writeStaticRole(
  call: Call,
  fields: FieldValues<typeof staticRoleFields>,
): Promise<Decision<DatabaseFact>> {
  const { name } = fields;
  requireUniqueRoleName(findRole(call.state, name));
  const found = findStaticRole(call.state, name);
  const before = found?.role;
  const role = { ...parseStaticRoleFields(fields, before), current: before?.current };
  const { connection } = requireConnectionForRole(call, role);
  if ([role.username, role.secondUsername].includes(readStringSetting(JSON.parse(connection.details), 'username')))
    throw new LockstepError(
      'invalid-input',
      `"${role.username}" is the administrator of "${connection.name}": use database/rotate-root to rotate its password`,
    );
  if (found !== undefined && before !== undefined) {
    const rotateAtMs = getNextRotationMs(role, before.current?.sinceMs ?? call.now);
    const changed = { ...role, next: before.next, rotateAtMs };
    return { facts: [{ type: 'staticRoleWritten', ...changed }], expects: [found.unchanged], reply: {} };
  }
  const first = { ...role, rotateAtMs: 0 };
  return {
    facts: [{ type: 'staticRoleWritten', ...first, next: await generateNextCredential(call, first) }],
    expects: [{ kind: 'absent', key: staticRoleStorageKey(name) }],
    reply: {},
    effect: async (during) => {
      try {
        return await finishStaticRoleRotation(during, name);
      } catch (error) {
        if (!(error instanceof LockstepError)) throw error;
        // The first rotation failed, so delete the new role. The database password may have changed, but Lockstep never
        // knew the old one and cannot restore it.
        const refusal = new LockstepError(error.code, `error setting credentials: ${error.message}`);
        return { facts: [{ type: 'staticRoleDeleted', name }], refusal, reply: {} };
      }
    },
  };
}

/** Validates a static role's fields, with Vault's messages and order of checks. */
function parseStaticRoleFields(
  fields: FieldValues<typeof staticRoleFields>,
  before: StaticRole | undefined,
): Omit<StaticRole, 'current' | 'next' | 'rotateAtMs'> {
  const refuse = (reason: string): never => {
    throw new LockstepError('invalid-input', reason);
  };
  const connection = fields.db_name ?? before?.connection ?? refuse('database name is a required field');
  const username =
    (fields.username || before?.username) ?? refuse('username is a required field to create a static account');
  if (before !== undefined && username !== before.username) refuse('cannot update static account username');
  const secondUsername = fields.second_username ?? before?.secondUsername ?? '';
  if (secondUsername === username) refuse('second_username must differ from username');
  const plan = updateRotationPlan(before ?? emptyRotationPlan, fields);
  if (!hasAutomaticRotation(plan))
    refuse('one of rotation_schedule or rotation_period must be provided to create a static account');
  const type = fields.credential_type ?? before?.credentialType ?? 'password';
  if (before !== undefined && type !== before.credentialType)
    refuse('cannot update the credential_type of a static role');
  if (type === 'client_certificate') refuse('static roles support only password and rsa_private_key credentials');
  const config = fields.credential_config;
  return {
    name: fields.name,
    connection,
    username,
    secondUsername,
    ...plan,
    rotationStatements: fields.rotation_statements ?? before?.rotationStatements ?? [],
    credentialType: type,
    credentialConfig:
      config === undefined && before !== undefined
        ? before.credentialConfig
        : parseCredentialConfig(type, config ?? {}).settings,
  };
}

function readStaticRole(call: Call, { name }: { readonly name: string }): Decision<DatabaseFact> {
  const { role } = requireRoleFound(findStaticRole(call.state, name));
  return {
    reply: {
      data: {
        db_name: role.connection,
        username: role.username,
        ...(role.secondUsername === '' ? {} : { second_username: role.secondUsername }),
        rotation_statements: role.rotationStatements,
        credential_type: role.credentialType,
        ...formatCredentialConfig(role.credentialConfig),
        ...formatRotationStatus(role),
      },
    },
  };
}

function formatRotationStatus(role: StaticRole): JsonObject {
  return {
    ...formatRotationPlan(role),
    ...(role.current === undefined ? {} : { last_vault_rotation: new Date(role.current.sinceMs).toISOString() }),
  };
}

function deleteStaticRole(call: Call, { name }: { readonly name: string }): Decision<DatabaseFact> {
  if (findStaticRole(call.state, name) === undefined) return { reply: {} };
  return { facts: [{ type: 'staticRoleDeleted', name }], reply: {} };
}

function readCredential(call: Call, { name }: { readonly name: string }): Decision<DatabaseFact> {
  const { role } = requireKnownRole(findStaticRole(call.state, name), name);
  const current = requireCurrent(role);
  return {
    isSecret: true,
    reply: {
      data: {
        username: current.username,
        ...buildCredentialFromSecret(role.credentialType, new Secret(Buffer.from(current.secret))).reply(),
        ttl: Math.max(0, Math.floor((role.rotateAtMs - call.now) / 1_000)),
        ...formatRotationStatus(role),
      },
    },
  };
}

function requireCurrent({ name, current }: StaticRole): StaticCredential {
  if (current !== undefined) return current;
  throw new LockstepError('unavailable', `the first password of "${name}" is being set; try again shortly`);
}

async function rotateNow(call: Call, { name }: { readonly name: string }): Promise<Decision<DatabaseFact>> {
  if (findStaticRole(call.state, name) === undefined)
    throw new LockstepError('invalid-input', 'no static role found for role name');
  const decision = await rotateStaticRole(call, name);
  return {
    ...decision,
    effect: async (during) => {
      try {
        return await finishStaticRoleRotation(during, name);
      } catch (error) {
        if (!(error instanceof LockstepError)) throw error;
        throw new LockstepError(
          error.code,
          `unable to finish rotating credentials; retries will continue in the background but it is also safe to retry manually: ${error.message}`,
        );
      }
    },
  };
}

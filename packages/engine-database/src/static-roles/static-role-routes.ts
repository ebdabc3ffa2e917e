import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, textField, refuseNull } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { listPageFields } from '@lockstep/contract/list-page';
import { Secret } from '@lockstep/contract/secret';
import { buildDeletion } from '@lockstep/contract/read-set';
import { offerChoicesFrom } from '@lockstep/contract/form-hints';
import { secretField } from '@lockstep/contract/secret-fields';
import { withRotationDelay } from '@lockstep/contract/scheduled-job';
import { describeEndpoint, endpointField } from '../connections/endpoint.ts';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { requireUnmanagedAccounts } from '../connections/account-holders.ts';
import { parseCredentialConfig, formatCredentialConfig } from '../credentials/credential-config.ts';
import { buildCredentialFromSecret } from '../credentials/generate-credential.ts';
import type { DatabaseFact, StaticRole } from '../facts.generated.ts';
import { staticRoleStoragePrefix } from '../keys.ts';
import { connectionOrRoleNameLengthMax } from '../limits.ts';
import { listNamesUnderPrefix, nameField } from '../names.ts';
import {
  findRole,
  findStaticRole,
  requireRoleForCredentialRequest,
  requireUniqueRoleName,
  requireRoleOrThrowNotFound,
  countRotations,
} from '../roles/find-role.ts';
import {
  updateRotationPlan,
  hasAutomaticRotation,
  getNextRotationMs,
  emptyRotationPlan,
  rotationPlanFields,
  formatRotationPlan,
} from '../rotations/rotation-plan.ts';
import { formatRotationOwner, requireRotatedHere } from '../rotations/rotation-owner.ts';
import { credentialFields } from '../roles/role-routes.ts';
import { createStatementsField } from '../statements/statement-fields.ts';
import { linkAdministratorRole } from './administrator-role.ts';
import { createStaticRoleForAccount } from './import-account.ts';
import { finishStaticRoleRotation, rotateStaticRoleNow } from './rotate.ts';
import { selectWorkingStaticCredential } from './select-credential.ts';
import { hasStalePassword } from './stale-password.ts';
import { omitFields } from '@lockstep/contract/compared-state';

const route = createRouteFactory<DatabaseFact>();
const named = { name: nameField };

export const staticRoleFields = {
  name: nameField,
  db_name: textField({ description: 'Name of the database connection', max: connectionOrRoleNameLengthMax }),
  username: textField({
    immutable: 'always',
    description: 'Name of an existing database account; cannot be changed later',
  }),
  second_username: refuseNull(
    textField({
      description: 'Second account; rotations alternate between the two, so each password survives one rotation',
    }),
  ),
  ...rotationPlanFields,
  rotation_statements: createStatementsField('Custom statements that rotate the password'),
  skip_import_rotation: booleanField({
    description: 'On creation, keep the password until the first scheduled rotation; requires password',
  }),
  password: secretField(
    textField({ description: "The account's current password, for skip_import_rotation", default: '' }),
  ),
  self_managed_password: secretField(
    textField({ display: 'hidden', description: 'Not supported; must be empty', default: '' }),
  ),
  ...credentialFields,
  credential_type: { ...credentialFields.credential_type, immutable: 'always' as const },
};

export const staticRoleRoutes: readonly Route<DatabaseFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'static-roles',
    summary: 'List static roles',
    fields: listPageFields,
    handle: async (call, page) => ({
      reply: { data: { keys: await listNamesUnderPrefix(call, staticRoleStoragePrefix, page) } },
    }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'static-roles/:name',
    summary: 'Create or update a static role; creation rotates the password by default',
    fields: staticRoleFields,
    exists: (call, fields) => findStaticRole(call.state, fields.name) !== undefined,
    form: {
      update: 'merge',
      common: ['db_name', 'username', 'rotation_period'],
      properties: { db_name: offerChoicesFrom('config') },
      creationEffect:
        'Unless the import rotation is skipped, this replaces the credential of the account {username} at once. ' +
        "Clients that use its current password can no longer connect. A second account's is replaced at the next rotation.",
      actions: [
        {
          title: 'Rotate the password',
          method: 'POST',
          path: 'rotate-role/{name}',
          effect: 'It replaces a password in the database. Clients that use that password can no longer connect.',
        },
      ],
    },
    handle: writeStaticRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'static-roles/:name',
    summary: 'Read a static role',
    fields: named,
    comparedState: omitFields('last_vault_rotation'),
    handle: readStaticRole,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'static-roles/:name',
    summary: 'Delete a static role, leaving the account and its password unchanged',
    fields: named,
    handle: deleteStaticRole,
  }),
  route({
    operation: 'read',
    path: 'static-creds/:name',
    uses: { name: { kind: 'engine-role', folder: 'static-roles/' } },
    exposes: { kind: 'static-account', field: 'name', prefix: staticRoleStoragePrefix, countRotations },
    summary: "Read a static role's current credentials",
    fields: { ...named, endpoint: endpointField },
    handle: readCredential,
  }),
  route.reviewed({
    operation: 'write',
    path: 'rotate-role/:name',
    summary: "Rotate a static role's credentials",
    fields: named,
    handle: rotateStaticRoleNow,
  }),
];

async function writeStaticRole(
  call: Call,
  fields: FieldValues<typeof staticRoleFields>,
): Promise<Decision<DatabaseFact>> {
  const found = findStaticRole(call.state, fields.name);
  const role = await validateStaticRole(call, fields, found);
  const { facts, warnings } = linkAdministratorRole(call, role, found);
  const decision =
    found === undefined
      ? await createStaticRoleForAccount(call, { ...role, next: undefined, rotateAtMs: 0 }, fields)
      : updateStaticRole(call, { role, found }, fields);
  return withWarnings({ ...decision, facts: [...facts, ...(decision.facts ?? [])] }, warnings);
}

/** Adds warnings to the reply that the client gets, which is that of the last effect. */
function withWarnings(decision: Decision<DatabaseFact>, warnings: readonly string[]): Decision<DatabaseFact> {
  const { effect, reply } = decision;
  if (warnings.length === 0 || typeof reply === 'function') return decision;
  if (effect !== undefined) return { ...decision, effect: async (call) => withWarnings(await effect(call), warnings) };
  return { ...decision, reply: { ...reply, warnings: [...warnings, ...(reply.warnings ?? [])] } };
}

function updateStaticRole(
  call: Call,
  { role, found }: { readonly role: Omit<StaticRole, 'next' | 'rotateAtMs'>; readonly found: StaticRole },
  fields: FieldValues<typeof staticRoleFields>,
): Decision<DatabaseFact> {
  const { name } = role;
  if (fields.password !== '') throw fieldError('password', 'can be set only when the role is created');
  const { current } = role;
  // If the role moves to another connection, set its current credential there too, because that may be a different
  // server.
  const isMoved = role.connection !== found.connection && current !== undefined;
  if (isMoved) requireRotatedHere(role);
  const next = found.next ?? (isMoved ? { ...current, rotation: current.rotation + 1 } : undefined);
  const rotateAtMs = getNextRotationMs(role, current?.sinceMs ?? call.now);
  return {
    facts: [{ type: 'staticRoleWritten', ...role, next, rotateAtMs }],
    reply: {},
    ...(isMoved || current === undefined ? { effect: (during: Call) => finishStaticRoleRotation(during, name) } : {}),
  };
}

/** Applies request fields to a static role, and checks the result against its connection and the other roles. */
export async function validateStaticRole(
  call: Call,
  fields: FieldValues<typeof staticRoleFields>,
  before: StaticRole | undefined,
): Promise<Omit<StaticRole, 'next' | 'rotateAtMs'>> {
  requireUniqueRoleName(findRole(call.state, fields.name));
  const role = { ...parseStaticRoleFields(fields, before), current: before?.current };
  const connection = requireConnectionForRole(call, role);
  if (role.connection !== before?.connection || role.secondUsername !== before.secondUsername)
    await requireUnmanagedAccounts(call, role, connection);
  return role;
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
  if (fields.self_managed_password !== '')
    throw fieldError('self_managed_password', "is not supported; the connection's administrator rotates passwords");
  const config = fields.credential_config;
  return {
    name: fields.name,
    connection,
    username,
    secondUsername,
    isRotatedBySource: before?.isRotatedBySource ?? false,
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
  const role = requireRoleOrThrowNotFound(findStaticRole(call.state, name));
  return {
    reply: withRotationDelay(call.cluster, staticRoleStoragePrefix + name, {
      data: {
        db_name: role.connection,
        username: role.username,
        ...(role.secondUsername === '' ? {} : { second_username: role.secondUsername }),
        rotation_statements: role.rotationStatements,
        credential_type: role.credentialType,
        ...formatCredentialConfig(role.credentialConfig),
        ...formatRotationStatus(role),
        ...formatRotationOwner(role),
      },
    }),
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
  return buildDeletion([{ type: 'staticRoleDeleted', name, isRejected: false }]);
}

/** Returns a decision that runs `last` after the effects of `decision`. */
function appendEffect(
  decision: Decision<DatabaseFact>,
  last: (call: Call) => Promise<Decision<DatabaseFact>>,
): Decision<DatabaseFact> {
  const { effect } = decision;
  return {
    ...decision,
    isSecret: true,
    effect: effect === undefined ? last : async (call) => appendEffect(await effect(call), last),
  };
}

/** If a rollback has left the role with a password that the database refuses, rotates it first. */
async function readCredential(
  call: Call,
  { name, endpoint }: { readonly name: string; readonly endpoint: boolean },
): Promise<Decision<DatabaseFact>> {
  const role = requireRoleForCredentialRequest(findStaticRole(call.state, name), name);
  if (await hasStalePassword(call, role))
    return appendEffect(await rotateStaticRoleNow(call, { name }), (during) =>
      readCredential(during, { name, endpoint }),
    );
  const { credential: current, ...warnings } = await selectWorkingStaticCredential(call, role);
  const isOverdue = role.isRotatedBySource && role.rotateAtMs <= call.now;
  return {
    isSecret: true,
    reply: {
      ...(isOverdue
        ? { warnings: ['the source Vault may have rotated this credential; finish the migration'] }
        : warnings),
      data: {
        username: current.username,
        ...buildCredentialFromSecret(role.credentialType, new Secret(Buffer.from(current.secret))).reply(),
        ttl: Math.max(0, Math.floor((role.rotateAtMs - call.now) / 1_000)),
        ...formatRotationStatus({ ...role, current }),
        ...(endpoint && {
          endpoint: describeEndpoint(call, requireConnectionForRole(call, role), role.credentialType),
        }),
      },
    },
  };
}

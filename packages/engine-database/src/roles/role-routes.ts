import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldValues, mapField, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { buildDeletion, ignoreConflicts } from '@lockstep/contract/read-set';
import { offerChoicesFrom } from '@lockstep/contract/form-hints';
import { parseCredentialConfig, formatCredentialConfig } from '../credentials/credential-config.ts';
import { findConnection } from '../connections/find-connection.ts';
import { findTemplateWarning } from '../credentials/username.ts';
import { requireDatabaseKind } from '../databases.ts';
import type { DatabaseFact, Role } from '../facts.generated.ts';
import { roleStoragePrefix } from '../keys.ts';
import { connectionOrRoleNameLengthMax } from '../limits.ts';
import { listNamesUnderPrefix, nameField } from '../names.ts';
import { createStatementsField } from '../statements/statement-fields.ts';
import { findRole, findStaticRole, requireUniqueRoleName, requireRoleOrThrowNotFound } from './find-role.ts';

const route = createRouteFactory<DatabaseFact>();
const named = { name: nameField };

export const credentialFields = {
  credential_type: textField({
    description: 'Credential type: password (default), rsa_private_key or client_certificate',
    creationDefault: { value: 'password' },
  }),
  credential_config: mapField({
    description:
      'Settings for the credential type: password_policy; key_bits and format; or ca_cert, ca_private_key, common_name_template, key_type, key_bits and signature_bits',
  }),
};

const roleFields = {
  name: nameField,
  db_name: textField({ description: 'Name of the database connection', max: connectionOrRoleNameLengthMax }),
  creation_statements: createStatementsField(
    'Statements that create an account, with {{name}}, {{password}} and {{expiration}} placeholders',
  ),
  revocation_statements: createStatementsField('Custom statements that drop an account'),
  rollback_statements: createStatementsField('Statements that roll back a failed creation'),
  renew_statements: createStatementsField("Custom statements that extend an account's expiry"),
  default_ttl: durationField({ description: "Default lease TTL; 0 uses the mount's default" }),
  max_ttl: durationField({ description: "Maximum lease TTL, including renewals; 0 uses the mount's maximum" }),
  ...credentialFields,
};

export const roleRoutes: readonly Route<DatabaseFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'roles',
    summary: 'List roles',
    fields: listPageFields,
    handle: async (call, page) => ({
      reply: { data: { keys: await listNamesUnderPrefix(call, roleStoragePrefix, page) } },
    }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'roles/:name',
    summary: 'Create or update a role',
    fields: roleFields,
    exists: (call, fields) => findRole(call.state, fields.name) !== undefined,
    form: {
      update: 'merge',
      common: ['db_name', 'creation_statements', 'default_ttl', 'max_ttl'],
      properties: { db_name: offerChoicesFrom('config') },
    },
    handle: writeRole,
  }),
  route.harmless({ operation: 'read', path: 'roles/:name', summary: 'Read a role', fields: named, handle: readRole }),
  route.reviewed({
    operation: 'delete',
    path: 'roles/:name',
    summary: 'Delete a role; its accounts remain until their leases end',
    fields: named,
    handle: deleteRole,
  }),
];

function writeRole(call: Call, fields: FieldValues<typeof roleFields>): Decision<DatabaseFact> {
  const { name } = fields;
  const before = findRole(call.state, name);
  requireUniqueRoleName(findStaticRole(call.state, name));
  const connection = fields.db_name ?? before?.connection ?? '';
  if (connection === '') throw new LockstepError('invalid-input', 'database name is required');
  const type = fields.credential_type ?? before?.credentialType ?? 'password';
  const keepsConfig = fields.credential_config === undefined && type === before?.credentialType;
  const role: Role = {
    name,
    connection,
    creationStatements: fields.creation_statements ?? before?.creationStatements ?? [],
    revocationStatements: fields.revocation_statements ?? before?.revocationStatements ?? [],
    rollbackStatements: fields.rollback_statements ?? before?.rollbackStatements ?? [],
    renewStatements: fields.renew_statements ?? before?.renewStatements ?? [],
    defaultTtlSeconds: fields.default_ttl ?? before?.defaultTtlSeconds ?? 0,
    maxTtlSeconds: fields.max_ttl ?? before?.maxTtlSeconds ?? 0,
    credentialType: type,
    credentialConfig: keepsConfig
      ? before.credentialConfig
      : parseCredentialConfig(type, fields.credential_config ?? {}).settings,
  };
  const warning = findRoleWarning(call, role);
  return { facts: [{ type: 'roleWritten', ...role }], reply: warning === undefined ? {} : { warnings: [warning] } };
}

/** Checks a role against its database type. As in Vault, a role may be incomplete, or precede its connection. */
function findRoleWarning(call: Call, role: Role): string | undefined {
  const connection = findConnection(ignoreConflicts(call.state, 'it affects only a warning'), role.connection);
  if (connection === undefined) return undefined;
  try {
    const kind = requireDatabaseKind(call, connection);
    if (role.creationStatements.length === 0 && kind.acceptsEmptyCreationStatements !== true)
      return `reading creds/${role.name} will fail until the role has creation_statements`;
    if (!kind.credentialTypes.some((type) => type === role.credentialType))
      return `reading creds/${role.name} will fail until credential_type is ${kind.credentialTypes.join(' or ')}`;
    const template = role.credentialConfig.find(({ name }) => name === 'common_name_template');
    return template && findTemplateWarning(template.name, template.value, kind);
  } catch (error) {
    // The role must stay writable without its plugin, because revocations use its statements.
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

function readRole(call: Call, { name }: { readonly name: string }): Decision<DatabaseFact> {
  const role = requireRoleOrThrowNotFound(findRole(call.state, name));
  return {
    reply: {
      data: {
        db_name: role.connection,
        creation_statements: role.creationStatements,
        revocation_statements: role.revocationStatements,
        rollback_statements: role.rollbackStatements,
        renew_statements: role.renewStatements,
        default_ttl: role.defaultTtlSeconds,
        max_ttl: role.maxTtlSeconds,
        credential_type: role.credentialType,
        ...formatCredentialConfig(role.credentialConfig),
      },
    },
  };
}

function deleteRole(call: Call, { name }: { readonly name: string }): Decision<DatabaseFact> {
  return findRole(call.state, name) === undefined ? { reply: {} } : buildDeletion([{ type: 'roleDeleted', name }]);
}

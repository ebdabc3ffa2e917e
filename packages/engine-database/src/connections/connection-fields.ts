import { booleanField, bodyField, listField, textField } from '@lockstep/contract/fields';
import { nameField } from '../names.ts';
import { rotationPlanFields } from '../rotations/rotation-plan.ts';
import { createStatementsField } from '../statements/statement-fields.ts';

/** Fields common to all connections. The rest of the request body is passed to the database implementation. */
export const connectionFields = {
  name: nameField,
  plugin_name: textField({ description: 'Database plugin, such as postgresql-database-plugin' }),
  plugin_version: textField({ description: 'Plugin version; empty for built-in plugins' }),
  verify_connection: booleanField({ description: 'Verify the login before storing the configuration', default: true }),
  allowed_roles: listField({
    description: 'Roles allowed to use the connection; "*" is a wildcard. Defaults to none',
  }),
  root_rotation_statements: createStatementsField('Custom statements that rotate the root password'),
  password_policy: textField({ description: 'Policy in sys/policies/password used to generate passwords' }),
  ...rotationPlanFields,
  disable_automated_rotation: booleanField({ description: 'Suspend automatic rotation of the root password' }),
  details: bodyField({ description: 'Database-specific settings, such as connection_url, username and password' }),
};

/** Request fields that are excluded from the database-specific settings. */
export const commonConnectionFieldNames: ReadonlySet<string> = new Set([
  ...Object.keys(connectionFields).filter((name) => name !== 'details'),
  'password',
]);

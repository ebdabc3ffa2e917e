import { type FormHints, readBackFrom } from '@lockstep/contract/form-hints';
import type { JsonObject } from '@lockstep/contract/json';

const describeText = (description: string, display: JsonObject = {}): JsonObject => ({
  type: 'string',
  description,
  'x-vault-displayAttrs': display,
});

/** Settings of the built-in database plugins. The route accepts any others, for external plugins. */
const connectionSettings = {
  plugin_name: {
    enum: ['postgresql', 'mysql', 'redis', 'valkey'].map((name) => `${name}-database-plugin`),
    'x-lockstep-open': true,
  },
  root_rotation_statements: readBackFrom('root_credentials_rotate_statements'),
  connection_url: describeText(
    'PostgreSQL and MySQL: address of the database, with {{username}} and {{password}} placeholders',
  ),
  username: describeText('Account that creates and drops the other accounts'),
  password: describeText('Password of that account', { sensitive: true }),
  host: describeText('Redis and Valkey: host name'),
  port: { type: 'integer', description: 'Redis and Valkey: port' },
  tls: { type: 'boolean', description: 'Redis and Valkey: connect with TLS' },
  tls_ca: describeText('PostgreSQL and MySQL: CA certificates of the server, in PEM', { editType: 'textarea' }),
  username_template: describeText('Template for the names of new accounts'),
  max_open_connections: { type: 'integer', description: 'Maximum number of connections from each node' },
};

export const connectionForm: FormHints = {
  noun: 'connection',
  update: 'merge',
  common: ['plugin_name', 'connection_url', 'username', 'password', 'allowed_roles'],
  properties: connectionSettings,
  actions: [{ title: 'Rotate the root password', method: 'POST', path: 'rotate-root/{name}' }],
};

import type { JsonObject } from '@lockstep/client/client';
import type { DevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';

const hostPolicy = `
path "spiffe/role/hosts/mint*" { capabilities = ["update"] }
path "spiffe/trust_bundle/report" { capabilities = ["update"] }
path "sys/events/subscribe/*" { capabilities = ["read"] }
path "spiffe/trust_bundle/web" {
  capabilities          = ["list", "subscribe"]
  subscribe_event_types = ["*"]
}`;

/**
 * Returns the writes that configure the cluster, in order. The root lives for six minutes.
 * Half of each credential's lifetime must outlast an election or a restart of the agent on a busy machine.
 */
export function listSetupWrites({
  port,
  login,
}: DevPostgresql): readonly (readonly [path: string, data: JsonObject])[] {
  return Object.entries({
    'sys/mounts/database': { type: 'database' },
    'database/config/postgresql': {
      plugin_name: 'postgresql-database-plugin',
      connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/postgres`,
      ...login,
      allowed_roles: 'orders',
    },
    'database/roles/orders': {
      db_name: 'postgresql',
      creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`],
      default_ttl: '50s',
      max_ttl: '90s',
    },
    'sys/policies/acl/hosts': { policy: hostPolicy },
    'sys/policies/acl/orders': { policy: 'path "database/creds/orders" { capabilities = ["read"] }' },
    'sys/auth/approle': { type: 'approle' },
    'auth/approle/role/hosts': { role_id: 'hosts', token_policies: 'hosts', token_ttl: '60s', token_max_ttl: '120s' },
    'auth/approle/role/hosts/custom-secret-id': { secret_id: secretId },
    'sys/mounts/pki': { type: 'pki' },
    'pki/root/generate/internal': { common_name: 'Root', key_type: 'ec', ttl: '360s', not_before_duration: '1s' },
    'pki/config/rotation': { enabled: true, ttl: '360s' },
    'sys/mounts/spiffe': { type: 'spiffe' },
    'pki/delegations/spiffe': { mount: 'spiffe', common_name: 'Workloads', max_ttl: '120s' },
    'spiffe/config': {
      trust_domain: 'example.org',
      parent: 'pki',
      key_lifetime: '60s',
      bundle_refresh_hint: '6s',
      jwt_signing_algorithm: 'ES256',
    },
    'spiffe/role/hosts': { template: '/{{workload.name}}', allowed_workloads: 'web,envoy', ttl: '40s' },
    'sys/auth/spiffe': { type: 'spiffe' },
    'auth/spiffe/config': { trust_domain: 'example.org', profile: 'local', mount: 'spiffe', audience: 'lockstep' },
    'auth/spiffe/role/web': { workload_id_patterns: 'web', token_policies: 'orders', token_ttl: '60s' },
  });
}

export const secretId = 'a-secret-id-for-this-test';

/** Returns the agent's configuration. psql reads `pg_service.conf` itself. */
export function buildAgentConfig(addresses: readonly string[], caFile: string, { port }: DevPostgresql): object {
  const template = `[orders]\nhost=127.0.0.1\nport=${port}\ndbname=postgres\nuser={{username}}\npassword={{password}}\n`;
  return {
    address: addresses,
    ca_cert: caFile,
    directory: 'workloads',
    login: { method: 'approle', role_id: 'hosts', secret_id_file: 'secret-id' },
    workloads: {
      envoy: { spiffe: 'spiffe/role/hosts', token: false },
      web: {
        spiffe: 'spiffe/role/hosts',
        revocation_delay: '10s',
        files: { 'pg_service.conf': { from: 'database/creds/orders', template } },
      },
    },
  };
}

// The text of the files that `lockstep config new` writes.
import { hash, randomBytes } from 'node:crypto';
import type { Json, JsonObject } from '@lockstep/client/client';
import { stringify } from 'yaml';
import { type NewFile, secretsFolder } from './config-folder.ts';
import { describeServiceMounts } from './service-mounts.ts';

export interface ClusterAnswers {
  /** Host names by node name. */
  readonly nodes: ReadonlyMap<string, string>;
  readonly loadBalancer: string | undefined;
  /** If undefined, the cluster gets a static seal with a new key. */
  readonly seal: JsonObject | undefined;
}

/** Formats a value on one line, and quotes text that YAML would read as something else. */
const inline = (value: Json): string =>
  stringify(value, { collectionStyle: 'flow', lineWidth: 0, blockQuote: false }).trimEnd();

const createSecret = (name: string, content: string | Buffer): NewFile => ({
  name: `${secretsFolder}/${name}`,
  content,
});

/**
 * Returns `cluster.yaml` and its secrets. It names no external system, so it can also start the target of a restore.
 */
export function buildClusterFiles({ nodes, loadBalancer, seal }: ClusterAnswers): readonly NewFile[] {
  const metricsToken = randomBytes(32).toString('hex');
  const settings = [
    ...[...nodes].map(([name, host]) => `  ${inline(name)}: ${inline(host)}`),
    `secret_file: ${secretsFolder}/cluster-secret`,
    `seal: ${inline(seal ?? { type: 'static', key_file: `${secretsFolder}/seal.key` })}`,
    ...(loadBalancer === undefined ? [] : [`node_certificate_names: [${inline(loadBalancer)}]`]),
    `metrics_token_sha256: "${hash('sha256', metricsToken)}"`,
  ];
  const content = `# The nodes, and what they create at their first start. Each node has a copy, so declare all else in other files.
cluster:
  nodes:
  ${settings.join('\n  ')}
mounts:
  secret: { type: kv-v2 }
auth:
  userpass: { type: userpass, config: { listing_visibility: unauth } }
policies:
  admin: path "*" { capabilities = ["create", "read", "update", "patch", "delete", "list", "scan", "sudo"] }
  backup: path "sys/storage/raft/snapshot" { capabilities = ["read"] }
objects:
  auth/userpass/users/admin: { password: { file: ${secretsFolder}/admin-password }, token_policies: [admin], token_ttl: 1h }
identity:
  entities/admin: { aliases: { auth/userpass: admin } }
`;
  return [
    ...(seal === undefined ? [createSecret('seal.key', randomBytes(32))] : []),
    createSecret('cluster-secret', `${randomBytes(32).toString('base64')}\n`),
    createSecret('metrics-token', metricsToken),
    createSecret('admin-password', randomBytes(16).toString('hex')),
    { name: 'cluster.yaml', content },
  ];
}

/**
 * Returns `mounts.yaml` with what services need, except for the API paths in `declared`.
 * Returns no file if none is left.
 */
export function buildMountFiles(trustDomain: string, declared: ReadonlySet<string>): readonly NewFile[] {
  const lines = Object.entries(describeServiceMounts(trustDomain)).flatMap(([section, entries]) => {
    const missing = Object.entries<JsonObject>(entries)
      .filter(([name]) => !declared.has(section === 'objects' ? name : `sys/${section}/${name}`))
      .map(([name, fields]) => `  ${name}: ${inline(fields)}`);
    return missing.length === 0 ? [] : [`${section}:`, ...missing];
  });
  const content = `# The mounts with which hosts and services log in.\n${lines.join('\n')}\n`;
  return lines.length === 0 ? [] : [{ name: 'mounts.yaml', content }];
}

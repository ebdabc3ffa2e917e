import type { FuzzGenerator } from './fuzz-generator.ts';

/** API paths that can receive arbitrary data without breaking the cluster. */
export const fuzzPaths: readonly string[] = [
  'secret/data/a',
  'secret/metadata/a',
  'secret/metadata',
  'secret/delete/a',
  'secret/destroy/a',
  'secret/config',
  'pki/roles/web',
  'pki/issue/web',
  'pki/sign/web',
  'pki/root/generate/internal',
  'pki/certs',
  'pki/revoke',
  'pki/config/urls',
  'pki/config/crl',
  'auth/token/create',
  'auth/token/lookup',
  'auth/token/renew',
  'auth/token/revoke',
  'auth/approle/role/a',
  'auth/approle/login',
  'sys/mounts/x',
  'sys/auth/x',
  'sys/policies/acl/x',
  'sys/capabilities-self',
  'sys/health',
  'sys/init',
  'sys/unseal',
  'sys/cluster/join',
  'sys/cluster/members',
  'sys/storage/raft/autopilot/state',
  'sys/storage/raft/snapshot-force',
  'sys/internal/ui/mounts/secret',
  'sys/metrics',
];

const fields: readonly string[] = [
  'data',
  'options',
  'cas',
  'versions',
  'type',
  'name',
  'token',
  'ttl',
  'policies',
  'policy',
  'key',
  'common_name',
  'alt_names',
  'uri_sans',
  'ip_sans',
  'csr',
  'serial_number',
  'key_type',
  'key_bits',
  'allowed_domains',
  'allow_any_name',
  'max_ttl',
  'config',
  'paths',
  'role_id',
  'secret_id',
  'format',
  'num_uses',
  'id',
  'accessor',
];

export const fuzzStrings: readonly string[] = [
  '',
  'a',
  'web',
  '-1',
  '0',
  '1h',
  '999999999999h',
  'kv',
  'pki',
  '*',
  '..',
  '{{identity}}',
  'a\u0000b',
  '\ud800',
  '\u202e',
  'é',
  'a'.repeat(5_000),
  'path "*" { capabilities = ["read"] }',
  '-----BEGIN CERTIFICATE REQUEST-----\nMAA=\n-----END CERTIFICATE REQUEST-----',
  'x-*.example.com,'.repeat(50),
];

export function generateValue(generator: FuzzGenerator, depth = 0): unknown {
  const kind = generator.integerBelow(depth > 3 ? 5 : 8);
  if (kind < 3) return generator.pick(fuzzStrings);
  if (kind === 3) return generator.pick([0, 1, -1, 0.5, 2 ** 31, 2 ** 53 - 1, 1e300, -0]);
  if (kind === 4) return generator.pick([null, true, false]);
  if (kind === 5) return generator.arrayUpTo(4, () => generateValue(generator, depth + 1));
  return generateObject(generator, depth + 1);
}

export function generateObject(generator: FuzzGenerator, depth = 0): { readonly [name: string]: unknown } {
  return Object.fromEntries(generator.arrayUpTo(5, () => [generator.pick(fields), generateValue(generator, depth)]));
}

/** Encodes a value as JSON, and mutates the bytes with probability 0.2. */
export function encodeFuzzedJson(generator: FuzzGenerator, value: unknown): Buffer {
  const json = Buffer.from(JSON.stringify(value));
  return generator.chance(0.2) ? generator.mutate(json) : json;
}

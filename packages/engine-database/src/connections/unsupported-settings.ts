import { fieldError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { DatabaseKind } from '@lockstep/database-plugin/database';
import { legacyMysql, mysql } from '../mysql/mysql.ts';
import { postgresql } from '../postgresql/postgresql.ts';
import { redis } from '../redis/redis.ts';

/**
 * Throws `invalid-input` if a connection enables a Vault feature that Lockstep lacks. Zero values are accepted, because
 * clients such as Terraform send every field.
 */
export function rejectUnsupportedSettings(kind: DatabaseKind, settings: JsonObject): void {
  for (const { names, kinds, advice } of unsupportedSettings) {
    const name = names.find((candidate) => !zeroValues.has(settings[candidate]));
    if (name !== undefined && (kinds?.includes(kind) ?? true)) throw fieldError(name, `is not supported; ${advice}`);
  }
}

const zeroValues: ReadonlySet<unknown> = new Set([undefined, null, '', false, 'false', 0, '0']);

const unsupportedSettings: readonly {
  readonly names: readonly string[];
  /** Defaults to every database type, including plugins. */
  readonly kinds?: readonly DatabaseKind[];
  readonly advice: string;
}[] = [
  { names: ['self_managed'], advice: "set an administrator's username and password" },
  { names: ['rotation_policy'], advice: 'remove it, because failed rotations are always retried' },
  {
    names: ['auth_type', 'service_account_json', 'use_private_ip', 'use_psc'],
    kinds: [postgresql, mysql, legacyMysql],
    advice: 'log in with a password or a client certificate, or connect through the Cloud SQL Auth Proxy',
  },
  { names: ['persistence_mode'], kinds: [redis], advice: 'give the server an ACL file, which is saved automatically' },
  { names: ['tls_cert', 'tls_key'], kinds: [redis], advice: 'put both in tls_certificate_key' },
];

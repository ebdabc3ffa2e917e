import { formatValue } from '../../program/output.ts';
import { describeDroppedFields, describeLowerMountLimit, describeLowerSecretLimit } from './kv-losses.ts';
import { inspectPath, type LossTarget } from './loss-target.ts';

/** A route that can destroy values or keys which only a snapshot could restore. */
export interface DestructiveRoute {
  /** `write` includes a patch. */
  readonly operation: 'write' | 'delete';
  /** Relative to the mount. `:name` matches one segment, and `:name*` several. */
  readonly path: string;
  /** Completes "this would …", or returns undefined if this request destroys nothing. */
  readonly describe: (target: LossTarget) => string | undefined | Promise<string | undefined>;
}

const unversionedRoutes: readonly DestructiveRoute[] = [
  {
    operation: 'delete',
    path: ':name*',
    describe: ({ mount, name }) => `permanently delete the secret ${mount}${name}`,
  },
  { operation: 'write', path: ':name*', describe: describeDroppedFields },
];

/**
 * The destructive routes of each kind of engine. A revocation is not listed, because its holder can obtain another
 * credential.
 */
export const destructiveRoutes: { readonly [kind: string]: readonly DestructiveRoute[] } = {
  system: [
    {
      operation: 'delete',
      path: 'mounts/:name*',
      describe: ({ name }) => `permanently delete all secrets and keys in ${name}/`,
    },
    {
      operation: 'delete',
      path: 'auth/:name*',
      describe: ({ name }) => `permanently delete all users, roles and credentials in auth/${name}/`,
    },
    {
      operation: 'delete',
      path: 'namespaces/:name*',
      describe: ({ name }) => `permanently delete the namespace ${name}, with all its secrets and keys`,
    },
    {
      operation: 'delete',
      path: 'teams/:name',
      describe: ({ name }) => `permanently delete the team ${name} and all its memberships`,
    },
    { operation: 'delete', path: 'rekey/backup', describe: describeShareBackup },
    { operation: 'delete', path: 'rekey/recovery-key-backup', describe: describeShareBackup },
    { operation: 'delete', path: 'rotate/root/backup', describe: describeShareBackup },
    { operation: 'delete', path: 'rotate/recovery/backup', describe: describeShareBackup },
  ],
  identity: [
    {
      operation: 'delete',
      path: 'oidc/key/:name',
      describe: ({ name }) => `permanently delete the signing key ${name}`,
    },
    {
      operation: 'delete',
      path: 'oidc/client/:name',
      describe: ({ name }) => `permanently delete the client ${name} and its secret`,
    },
    {
      operation: 'delete',
      path: 'mfa/method/totp/:name',
      describe: ({ name }) => `permanently delete the MFA method ${name} and all users' TOTP secrets`,
    },
  ],
  cubbyhole: unversionedRoutes,
  'kv-v1': unversionedRoutes,
  kv: [
    {
      operation: 'delete',
      path: 'metadata/:name*',
      describe: ({ mount, name }) => `permanently delete every version of ${mount}${name}`,
    },
    { operation: 'write', path: 'destroy/:name*', describe: describeDestroyedVersions },
    { operation: 'write', path: 'metadata/:name*', describe: describeLowerSecretLimit },
    { operation: 'write', path: 'config', describe: describeLowerMountLimit },
  ],
  transit: [
    {
      operation: 'delete',
      path: 'keys/:name',
      describe: ({ name }) => `permanently delete the key ${name}, without which its ciphertexts cannot be decrypted`,
    },
    {
      operation: 'write',
      path: 'keys/:name/trim',
      describe: ({ name }) => `permanently delete old versions of the key ${name}`,
    },
    { operation: 'write', path: 'restore', describe: describeReplacedTransitKey },
    { operation: 'write', path: 'restore/:name', describe: describeReplacedTransitKey },
  ],
  pki: [
    {
      operation: 'delete',
      path: 'root',
      describe: ({ mount }) => `permanently delete all issuers and private keys in ${mount}`,
    },
    {
      operation: 'delete',
      path: 'issuer/:name',
      describe: ({ mount, name }) => `permanently delete the issuer ${name} of ${mount}`,
    },
    {
      operation: 'delete',
      path: 'key/:name',
      describe: ({ mount, name }) => `permanently delete the private key ${name} of ${mount}`,
    },
  ],
  ssh: [
    {
      operation: 'delete',
      path: 'config/ca',
      describe: ({ mount }) => `permanently delete all issuers and private keys in ${mount}`,
    },
    {
      operation: 'delete',
      path: 'issuer/:name',
      describe: ({ mount, name }) => `permanently delete the issuer ${name} of ${mount}, and its private key`,
    },
  ],
  totp: [
    { operation: 'delete', path: 'keys/:name', describe: ({ name }) => `permanently delete the TOTP secret ${name}` },
    { operation: 'write', path: 'keys/:name', describe: describeReplacedTotpKey },
  ],
  database: [
    {
      operation: 'delete',
      path: 'config/:name',
      describe: ({ name }) => `permanently delete the connection ${name} and its stored password`,
    },
    {
      operation: 'delete',
      path: 'static-roles/:name',
      describe: ({ name }) => `permanently delete the static role ${name} and its stored password`,
    },
  ],
  aws: [
    {
      operation: 'delete',
      path: 'static-roles/:name',
      describe: ({ name }) => `permanently delete the static role ${name} and its stored access key`,
    },
  ],
  'public-ca': [
    {
      operation: 'delete',
      path: 'accounts/:name',
      describe: ({ name }) => `permanently delete the account ${name} and its key`,
    },
    {
      operation: 'delete',
      path: 'zones/:name',
      describe: ({ name }) => `permanently delete the zone ${name} and its DNS credentials`,
    },
    {
      operation: 'delete',
      path: 'certificates/:name*',
      describe: ({ name }) => `permanently delete the certificate ${name} and its private key`,
    },
  ],
};

function describeShareBackup(): string {
  return 'permanently delete the backup of the key shares';
}

function describeDestroyedVersions({ mount, name, fields }: LossTarget): string {
  const versions = [fields['versions'] ?? []].flat().map((version) => formatValue(version));
  return `permanently destroy versions ${versions.join(',')} of ${mount}${name}`;
}

/** Without `force`, the server refuses to replace a key. */
function describeReplacedTransitKey({ name, fields }: LossTarget): string | undefined {
  if (/^(false|f|0|)$/i.test(formatValue(fields['force'] ?? false))) return undefined;
  const key = name === '' ? 'the key that the backup names' : `the key ${name}`;
  return `permanently delete any versions of ${key} that the backup lacks`;
}

async function describeReplacedTotpKey(target: LossTarget): Promise<string | undefined> {
  const before = await inspectPath(target, `keys/${target.name}`);
  if (before === 'absent') return undefined;
  return `permanently replace the TOTP secret ${target.name}${before === 'denied' ? ', if it exists' : ''}`;
}

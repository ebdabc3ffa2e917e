import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { shareBackupCodec, type SystemFact } from './facts.generated.ts';
import { keyShareBackupStorageKey } from './keys.ts';

const route = createRouteFactory<SystemFact>();

/**
 * The paths of the key share backup in Vault and OpenBao. Lockstep has one set of shares, so all refer to the same
 * backup.
 */
const backupPaths = ['rekey/backup', 'rekey/recovery-key-backup', 'rotate/root/backup', 'rotate/recovery/backup'];

export const keyShareBackupRoutes: readonly Route<SystemFact>[] = backupPaths.flatMap((path) => [
  route.reviewed({
    operation: 'read',
    path,
    aliasOf: backupPaths[0],
    summary: 'Read the backup of the encrypted key shares',
    needsSudo: true,
    fields: {},
    handle: ({ state }) => {
      const stored = state.get(keyShareBackupStorageKey);
      if (stored === undefined) throw new LockstepError('invalid-input', 'no backed-up keys found');
      const { nonce, shares } = shareBackupCodec.decode(stored);
      return {
        reply: {
          data: { nonce, keys: groupByFingerprint(shares, 'hex'), keys_base64: groupByFingerprint(shares, 'base64') },
        },
      };
    },
  }),
  route.reviewed({
    operation: 'delete',
    path,
    aliasOf: backupPaths[0],
    summary: 'Delete the backup of the encrypted key shares',
    needsSudo: true,
    fields: {},
    handle: ({ state }) => ({
      facts: state.get(keyShareBackupStorageKey) === undefined ? [] : [{ type: 'shareBackupDeleted' }],
      reply: {},
    }),
  }),
]);

/** Groups shares by PGP fingerprint. Several shares may be encrypted with the same key. */
function groupByFingerprint(
  shares: readonly { readonly fingerprint: string; readonly encrypted: Uint8Array }[],
  encoding: 'hex' | 'base64',
): { readonly [fingerprint: string]: readonly string[] } {
  const groups: { [fingerprint: string]: string[] } = {};
  for (const { fingerprint, encrypted } of shares)
    (groups[fingerprint] ??= []).push(Buffer.from(encrypted).toString(encoding));
  return groups;
}

import type { Call } from '@lockstep/contract/engine';
import type { MountRestore } from '@lockstep/contract/restore-rule';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { rolePrefix } from '../roles/role-name.ts';
import type { UserpassFact } from './facts.generated.ts';
import { dummyHash, users } from './users.ts';

/** Each user keeps her current password. One who was deleted returns with a hash that no password matches. */
export async function restoreUserpassMount(restore: MountRestore<Call, UserpassFact>): Promise<void> {
  for await (const key of scanKeys(restore.saved, rolePrefix)) {
    const saved = users.findByKey(restore.saved, key);
    const current = users.findByKey(restore.current, key);
    if (saved === undefined || (current?.passwordHash === saved.passwordHash && current.uid === saved.uid)) continue;
    const { name, tokenSettings, legacyFieldNames } = saved;
    const credential = current ?? { ...saved, passwordHash: dummyHash };
    await restore.record({ type: 'userStored', ...credential, tokenSettings, legacyFieldNames });
    if (current === undefined) await restore.endBatchTokens(name);
    restore.report(credential.passwordHash === dummyHash ? 'without-credentials' : 'kept', `users/${name}`);
  }
}

import type { Call } from '@lockstep/contract/engine';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { IssuedSecretId } from './facts.generated.ts';
import { appRoles } from './find-role.ts';
import { isSecretIdLive } from './find-secret-id.ts';
import { secretIdPrefix } from './keys.ts';
import { readSecretId } from './secret-id-record.ts';

/** Yields the unexpired secret IDs of a role of the call's mount, or nothing if the role does not exist. */
export async function* iterateSecretIds(call: Call, roleName: string): AsyncGenerator<IssuedSecretId> {
  const role = appRoles.find(call.state, roleName);
  if (role === undefined) return;
  for await (const key of scanKeys(call.state, secretIdPrefix(role.uid))) {
    const record = readSecretId(call.state, key);
    if (record !== undefined && isSecretIdLive(call, record)) yield record;
  }
}

import { type Call, type Decision, observe } from '@lockstep/contract/engine';
import { type AppRoleFact, type IssuedSecretId, issuedSecretIdCodec } from './facts.generated.ts';
import { isGood } from './find-secret-id.ts';
import { goneRolePrefix, secretIdsOf } from './keys.ts';
import { forgottenAtOnceMax } from './limits.ts';

export function destroySecretId({ uid, hash }: IssuedSecretId): Decision<AppRoleFact> {
  return { facts: [{ type: 'secretIdsDeleted', uid, hashes: [hash], hasMore: false }], reply: {} };
}

/** Deletes an expired secret ID, or the next batch of a deleted role's secret IDs. */
export async function forgetSecretIds(call: Call, dueKey: string): Promise<Decision<AppRoleFact>> {
  if (!dueKey.startsWith(goneRolePrefix)) {
    const { value, unchanged } = observe(call.state, dueKey);
    return value === undefined || isGood(call, value)
      ? { reply: {} }
      : { ...destroySecretId(issuedSecretIdCodec.decode(value)), expects: [unchanged] };
  }
  const uid = dueKey.slice(goneRolePrefix.length);
  const prefix = secretIdsOf(uid);
  const keys = await call.state.keys({ prefix, limit: forgottenAtOnceMax });
  if (keys.length === 0) return { reply: {} };
  const hashes = keys.map((key) => key.slice(prefix.length));
  const hasMore = keys.length === forgottenAtOnceMax;
  return { facts: [{ type: 'secretIdsDeleted', uid, hashes, hasMore }], reply: {} };
}

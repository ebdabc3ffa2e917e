import { tokenPrefix } from '@lockstep/auth/token/keys';
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import { filterYielding } from '@lockstep/contract/work-budget';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../../../apply/transaction.ts';
import { buildTokenRevocation, recordRevocations, type SourceRuntime } from './revocations.ts';

/** Maximum tokens that one round of the continuous check reads. */
const tokensPerSweepMax = 256;

/**
 * Returns a task that checks all tokens in turn. It finds the ends that mark no namespace: a revoked certificate, a
 * disabled auth method, and a change from before fact version 15.
 */
export function createTokenSweep(runtime: SourceRuntime): () => Promise<void> {
  let from = tokenPrefix;
  const build = (key: string): FactRecord | undefined => {
    const token = readTokenRecord(runtime.state(clusterMounts.token), key.slice(tokenPrefix.length));
    return token && buildTokenRevocation(runtime, token);
  };
  return async () => {
    const keys = await runtime.state(clusterMounts.token).keys({ prefix: tokenPrefix, from, limit: tokensPerSweepMax });
    from = keys.length < tokensPerSweepMax ? tokenPrefix : `${keys.at(-1)}\0`;
    const due = await filterYielding(keys, (key) => build(key) !== undefined);
    // The next pass finds those that fail.
    if (due.length > 0)
      await recordRevocations(
        runtime,
        due.map((key) => () => build(key)),
      );
  };
}

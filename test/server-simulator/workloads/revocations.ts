// Invariant: a revoked credential never works again, unless a rollback may have lost its revocation.
import type { Workload } from '../workload.ts';
import { type Credential, pickRecent, type Revocation } from '../world.ts';

export const workload: Workload = {
  isAlways: true,
  setUp: async ({ revocations, listRollbacks, fail }) => {
    const isInForce = (revocation: Revocation): boolean =>
      listRollbacks(revocation).every(({ kind, isFailedBack }) =>
        kind === 'restore'
          ? revocation.survivesRestore
          : revocation.isReplicated || (isFailedBack && revocation.survivesRestore),
      );
    const tryCredential = async (credential: Credential, revocation: Revocation): Promise<void> => {
      // A rollback can begin during the request.
      if (isInForce(revocation) && (await credential.use()).ok && isInForce(revocation))
        fail(`revoked-works/${revocation.kind}`, `${credential.kind} of ${credential.sources.join()}`);
    };
    return {
      operations: {
        useRevoked: async (random) => {
          if (revocations.length === 0) return;
          const revocation = pickRecent(random, revocations);
          await tryCredential(pickRecent(random, revocation.credentials), revocation);
        },
      },
      check: async () => {
        const pairs = revocations.filter(isInForce).flatMap((one) => one.credentials.map((of) => [of, one] as const));
        await Promise.all([...new Map(pairs)].map((pair) => tryCredential(...pair)));
      },
    };
  },
};

import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import type { Random } from '@lockstep/seal/random';
import { guardRootKey } from '@lockstep/seal/root-key';
import { type SealConfiguration, shamirKind } from '@lockstep/seal/seal-configuration';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { ceremonySealMs } from '../../limits.ts';
import type { SealKeeper } from '../../apply/seal-keeper.ts';

/**
 * Wraps a new root key with every auto-unseal seal of the cluster. All must succeed, because an omitted seal could no
 * longer unseal.
 */
export async function guardedByAll(
  { seals, clusterId }: Pick<SealConfiguration, 'seals' | 'clusterId'>,
  by: { readonly keeper: Pick<SealKeeper, 'autoSeals'>; readonly rootKey: Secret; readonly random: Random },
): Promise<readonly WrappedRootKey[]> {
  const { keeper, rootKey, random } = by;
  const signal = AbortSignal.timeout(ceremonySealMs);
  return await Promise.all(
    seals
      .filter(({ kind }) => kind !== shamirKind)
      .map(async ({ name, kind }) => {
        const seal = keeper.autoSeals.find((own) => own.name === name && own.kind === kind);
        if (seal === undefined)
          throw new LockstepError(
            'failed-precondition',
            `the node that replaces the root key is not configured with seal "${name}", which must wrap the new key: configure it, or remove the seal first`,
          );
        return (await guardRootKey({ rootKey, clusterId, by: { kind: 'auto', seal }, random, signal })).guarded;
      }),
  );
}

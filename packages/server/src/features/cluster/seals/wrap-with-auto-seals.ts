import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { findLocalSealsUsedByCluster } from '@lockstep/seal/open-root-key';
import type { Random } from '@lockstep/seal/random';
import { wrapRootKey } from '@lockstep/seal/root-key';
import { type SealConfiguration, shamirSealType } from '@lockstep/seal/seal-configuration';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { rootKeyWrapTimeoutMs } from '../../../limits.ts';
import type { SealController } from '../../../apply/seal-controller.ts';

/**
 * Wraps a new root key with every auto-unseal seal of the cluster. All must succeed, because an omitted seal could no
 * longer unseal.
 */
export async function wrapRootKeyWithAutoSeals(
  { seals, clusterId }: Pick<SealConfiguration, 'seals' | 'clusterId'>,
  options: {
    readonly sealController: Pick<SealController, 'autoSeals'>;
    readonly rootKey: Secret;
    readonly random: Random;
  },
): Promise<readonly WrappedRootKey[]> {
  const { sealController, rootKey, random } = options;
  const signal = AbortSignal.timeout(rootKeyWrapTimeoutMs);
  const local = findLocalSealsUsedByCluster({ seals }, sealController.autoSeals);
  return await Promise.all(
    seals
      .filter(({ kind }) => kind !== shamirSealType)
      .map(async ({ name }) => {
        const seal = local.find(({ guarded }) => guarded.name === name)?.seal;
        if (seal === undefined)
          throw new LockstepError(
            'failed-precondition',
            `the node that replaces the root key is not configured with seal "${name}", which must wrap the new key: configure it, or remove the seal first`,
          );
        const { guarded } = await wrapRootKey({ rootKey, clusterId, by: { kind: 'auto', seal }, random, signal });
        return { ...guarded, name };
      }),
  );
}

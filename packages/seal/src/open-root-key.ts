import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import { type AutoSeal, SealError } from '@lockstep/contract/seal';
import type { Secret } from '@lockstep/contract/secret';
import { unwrapRootKeyWithAutoSeal } from './root-key.ts';
import type { SealConfiguration } from './seal-configuration.ts';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';

/** Returns the node's seals that also appear in the cluster's seal configuration, each with its wrapped root key. */
export function findLocalSealsUsedByCluster(
  { seals }: Pick<SealConfiguration, 'seals'>,
  localSeals: readonly AutoSeal[],
): readonly { readonly guarded: WrappedRootKey; readonly seal: AutoSeal }[] {
  return seals.flatMap((guarded) => {
    const seal = localSeals.find(({ kind, name }) => kind === guarded.kind && name === guarded.name);
    return seal === undefined ? [] : [{ guarded, seal }];
  });
}

/**
 * Calls all matching seals concurrently and returns the first root key that is unwrapped. Throws `failed-precondition`
 * if no seal matches, or the seals' errors if all fail.
 */
export async function unwrapRootKeyWithAutoSeals(
  configuration: SealConfiguration,
  localSeals: readonly AutoSeal[],
  signal: AbortSignal,
): Promise<Secret> {
  const common = findLocalSealsUsedByCluster(configuration, localSeals);
  if (common.length === 0) {
    const names = configuration.seals.map(({ name }) => name).join(', ');
    throw new LockstepError('failed-precondition', `the cluster is sealed by ${names}, and this node has no such seal`);
  }
  const controller = new AbortController();
  let first: Secret | undefined;
  const attempts = common.map(async ({ guarded, seal }) => {
    const { clusterId } = configuration;
    const rootKey = await unwrapRootKeyWithAutoSeal(
      { clusterId, guarded },
      seal,
      AbortSignal.any([signal, controller.signal]),
    );
    if (first === undefined) first = rootKey;
    else rootKey.wipe();
    return first;
  });
  try {
    return await Promise.any(attempts);
  } catch (error) {
    throw error instanceof AggregateError ? combineErrors(error.errors) : error;
  } finally {
    controller.abort();
  }
}

/** Combines the seals' messages into one error with the first error's category. */
function combineErrors(errors: readonly unknown[]): unknown {
  const [first] = errors;
  const messages = errors.map((error) => getErrorMessage(error));
  const isPlain = errors.length === 1 || !(first instanceof SealError);
  return isPlain ? first : new SealError(first.fault, messages.join('; '), { cause: first });
}

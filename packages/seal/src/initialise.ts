import type { Secret } from '@lockstep/contract/secret';
import { defaultRotation } from './key-rotation.ts';
import { freshKey, newKeyring, sealKeyring } from './keyring.ts';
import type { Random } from './random.ts';
import { guardRootKey, type RootKeyGuard, type SealChoice } from './root-key.ts';
import type { SealConfiguration } from './seal-configuration.ts';

export interface Initialised {
  /** To be replicated as a control entry. Nothing is initialised before that is committed. */
  readonly configuration: SealConfiguration;
  /** Opens the barrier at once. Whoever doesn't pass it on wipes it. */
  readonly rootKey: Secret;
  /** The shares, to be shown once; none where no seal has any. */
  readonly shares: readonly Secret[];
}

/** Makes root key, keyring and shares of a new cluster, which each of the seals opens. Changes nothing anywhere. */
export async function initialise(options: {
  readonly clusterId: string;
  readonly seals: readonly SealChoice[];
  readonly nowMs: number;
  readonly random: Random;
  readonly signal: AbortSignal;
}): Promise<Initialised> {
  const { clusterId, seals, nowMs, random, signal } = options;
  const rootKey = freshKey(random);
  const keyring = newKeyring({ clusterId, nowMs, random });
  const sealedKeyring = sealKeyring({ keyring, rootKey, random });
  keyring.wipe();
  const guards: RootKeyGuard[] = [];
  for (const by of seals) guards.push(await guardRootKey({ rootKey, clusterId, by, random, signal }));
  return {
    configuration: {
      clusterId,
      version: 1,
      seals: guards.map(({ guarded }) => guarded),
      sealedKeyring,
      restoredInto: '',
      rotation: defaultRotation,
      keyFromIndex: 0,
      encryptedNewRootKey: new Uint8Array(0),
    },
    rootKey,
    shares: guards.flatMap(({ shares }) => shares),
  };
}

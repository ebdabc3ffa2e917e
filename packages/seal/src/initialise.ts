import type { Secret } from '@lockstep/contract/secret';
import { defaultRotation } from './key-rotation.ts';
import { freshKey, newKeyring, sealKeyring } from './keyring.ts';
import type { Random } from './random.ts';
import { guardRootKey, type RootKeyGuard, type SealChoice } from './root-key.ts';
import type { SealConfiguration } from './seal-configuration.ts';

export interface Initialised {
  /** Seal configuration to replicate as a control entry. The cluster is initialized once that entry commits. */
  readonly configuration: SealConfiguration;
  /** The plaintext root key. The caller must pass it to the barrier or wipe it. */
  readonly rootKey: Secret;
  /** Unseal key shares, to return to the operator once. Empty without a Shamir seal. */
  readonly shares: readonly Secret[];
}

/** Generates a new cluster's root key, keyring and shares, and wraps the root key with each seal. Persists nothing. */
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

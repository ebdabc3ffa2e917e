import type { Secret } from '@lockstep/contract/secret';
import { defaultKeyRotationPolicy } from './key-rotation.ts';
import { generateSymmetricKey, createKeyring, sealKeyring } from './keyring.ts';
import type { Random } from './random.ts';
import { wrapRootKey, type RootKeyWrapResult, type SealMethod } from './root-key.ts';
import type { SealConfiguration } from './seal-configuration.ts';

export interface SealInitializationResult {
  /** Seal configuration to append to the Raft log. The cluster is initialized once that entry commits. */
  readonly configuration: SealConfiguration;
  /** The plaintext root key. The caller must pass it to the barrier or wipe it. */
  readonly rootKey: Secret;
  /** Unseal key shares, to return to the operator once. Empty without a Shamir seal. */
  readonly shares: readonly Secret[];
}

/** Generates a new cluster's root key, keyring and shares, and wraps the root key with each seal. Persists nothing. */
export async function initialiseSeals(options: {
  readonly clusterId: string;
  readonly seals: readonly SealMethod[];
  readonly nowMs: number;
  readonly random: Random;
  readonly signal: AbortSignal;
}): Promise<SealInitializationResult> {
  const { clusterId, seals, nowMs, random, signal } = options;
  const rootKey = generateSymmetricKey(random);
  const keyring = createKeyring({ clusterId, nowMs, random });
  const sealedKeyring = sealKeyring({ keyring, rootKey, random });
  keyring.wipe();
  const results: RootKeyWrapResult[] = [];
  for (const method of seals) results.push(await wrapRootKey({ rootKey, clusterId, by: method, random, signal }));
  return {
    configuration: {
      clusterId,
      version: 1,
      seals: results.map(({ guarded }) => guarded),
      sealedKeyring,
      restoredInto: '',
      rotation: defaultKeyRotationPolicy,
      keyFromIndex: 0,
      encryptedNewRootKey: new Uint8Array(0),
    },
    rootKey,
    shares: results.flatMap(({ shares }) => shares),
  };
}

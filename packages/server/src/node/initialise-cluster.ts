import { createRootToken } from '@lockstep/auth/token/create-root-token';
import { LockstepError } from '@lockstep/contract/errors';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { raiseFactVersion } from '@lockstep/engine-system/fact-version';
import { Barrier } from '@lockstep/seal/barrier';
import { initialise } from '@lockstep/seal/initialise';
import { encryptedFor, type PgpKey, showShares } from '@lockstep/seal/pgp-keys';
import type { Random } from '@lockstep/seal/random';
import type { SealChoice } from '@lockstep/seal/root-key';
import { type SealConfiguration, shamirKind } from '@lockstep/seal/seal-configuration';
import { encodeControlEntry, foundingPlace } from '../apply/control-entry.ts';
import { versionLed } from '../apply/version-led.ts';
import { rootMounts } from '@lockstep/storage/mounts';
import { encodeTransaction } from '../apply/transaction.ts';

export interface FoundedCluster {
  /** The control entry that initializes the cluster when it commits. */
  readonly controlEntry: Uint8Array;
  readonly configuration: SealConfiguration;
  readonly rootKey: Secret;
  readonly shares: readonly Secret[];
  readonly rootToken: Secret;
}

/** Generates a new cluster's keys, key shares and root token. Has no effect until the control entry is committed. */
export async function foundCluster(options: {
  readonly clusterId: string;
  readonly seals: readonly SealChoice[];
  /** The root token to use. Generated if omitted. */
  readonly rootToken?: Secret;
  readonly nowMs: number;
  readonly random: Random;
  readonly signal: AbortSignal;
}): Promise<FoundedCluster> {
  const { clusterId, nowMs, random } = options;
  const { configuration, rootKey, shares } = await initialise(options);
  const { token, facts } = createRootToken({
    random,
    nowMs,
    ...(options.rootToken === undefined ? {} : { token: options.rootToken }),
  });
  const founding = encodeTransaction({
    expects: [],
    facts: [
      { mount: rootMounts.system, factVersion: newestFactVersion, fact: raiseFactVersion(newestFactVersion) },
      ...versionLed({ get: () => undefined }, newestFactVersion),
      ...facts.map((fact) => ({ mount: rootMounts.token, factVersion: newestFactVersion, fact })),
    ],
    idempotency: undefined,
    restoredIndex: 0,
  });
  // Use a temporary barrier, so that this node stays sealed until the entry is committed.
  const barrier = new Barrier({ clusterId, random });
  barrier.unseal(configuration, rootKey.copy());
  const encoder = barrier.entryEncoder();
  if (encoder === undefined) throw new LockstepError('internal', 'the new barrier failed to unseal');
  const sealed = encoder.encode(foundingPlace, nowMs, [founding]);
  barrier.seal();
  return {
    controlEntry: encodeControlEntry({ seal: configuration, bootstrap: sealed, restore: undefined }),
    configuration,
    rootKey,
    shares,
    rootToken: token,
  };
}

/**
 * PGP keys that encrypt the secrets in the `sys/init` response. Without them, the secrets are returned in plaintext.
 */
export interface InitReaders {
  /** One PGP key per share, or empty. */
  readonly shareKeys: readonly PgpKey[];
  readonly tokenKey: PgpKey | undefined;
}

/**
 * Builds the `sys/init` response in Vault's format. This is the only time that the shares and root token are revealed.
 */
export async function initReply(founded: FoundedCluster, { shareKeys, tokenKey }: InitReaders): Promise<JsonObject> {
  const { hex: keys, base64 } = await showShares(founded.shares, shareKeys);
  const hasAutoSeal = founded.configuration.seals.some(({ kind }) => kind !== shamirKind);
  const named = hasAutoSeal
    ? { keys: [], keys_base64: [], recovery_keys: keys, recovery_keys_base64: base64 }
    : { keys, keys_base64: base64 };
  const { rootToken } = founded;
  const token =
    tokenKey === undefined
      ? rootToken.revealText()
      : (await encryptedFor(tokenKey, rootToken.reveal())).toString('base64');
  return { ...named, root_token: token };
}

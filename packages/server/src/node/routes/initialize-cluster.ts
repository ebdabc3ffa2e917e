import { createRootToken, type RootTokenSettings } from '@lockstep/auth/token/create-root-token';
import { LockstepError } from '@lockstep/contract/errors';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { encodeFactVersionUpgrade } from '@lockstep/engine-system/fact-version';
import { type ClusterCa, systemFacts } from '@lockstep/engine-system/facts.generated';
import { Barrier } from '@lockstep/seal/barrier';
import { initialiseSeals } from '@lockstep/seal/initialise';
import { encryptWithPgp, type PgpKey, formatShares } from '@lockstep/seal/pgp-keys';
import type { Random } from '@lockstep/seal/random';
import type { SealMethod } from '@lockstep/seal/root-key';
import { type SealConfiguration, shamirSealType } from '@lockstep/seal/seal-configuration';
import { encodeControlEntry, bootstrapLogPosition } from '../../apply/control-entry.ts';
import { buildVersionHistoryFacts } from '../../apply/leader-version.ts';
import { internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { encodeTransaction } from '../../apply/transaction.ts';
import { toUsesFactRecord } from '../../apply/inventory/engine.ts';
import { hostFacts } from '../../apply/facts.generated.ts';

export interface ClusterInitialization {
  /** The encoded log entry that initializes the cluster when it commits. */
  readonly controlEntry: Uint8Array;
  readonly configuration: SealConfiguration;
  readonly rootKey: Secret;
  readonly shares: readonly Secret[];
  readonly rootToken: Secret;
}

/**
 * Generates a new cluster's encryption keys, key shares and root token. Has no effect until the returned log entry is
 * committed.
 */
export async function prepareClusterInitialization(options: {
  readonly clusterId: string;
  readonly seals: readonly SealMethod[];
  readonly rootToken?: RootTokenSettings;
  /** The CA that this node created at bootstrap. It is stored at once, so that every snapshot contains it. */
  readonly ca?: ClusterCa | undefined;
  readonly nowMs: number;
  readonly random: Random;
  readonly signal: AbortSignal;
}): Promise<ClusterInitialization> {
  const { clusterId, ca, nowMs, random } = options;
  const { configuration, rootKey, shares } = await initialiseSeals(options);
  const { token, facts } = createRootToken({ ...options.rootToken, random, nowMs });
  const caFacts = ca === undefined ? [] : [systemFacts.encode({ type: 'clusterCaCreated', ...ca })];
  const bootstrapTransaction = encodeTransaction({
    expects: [],
    facts: [
      {
        mount: rootNamespaceMounts.system,
        factVersion: newestFactVersion,
        fact: encodeFactVersionUpgrade(newestFactVersion),
      },
      ...caFacts.map((fact) => ({ mount: rootNamespaceMounts.system, factVersion: newestFactVersion, fact })),
      ...buildVersionHistoryFacts({ get: () => undefined }, newestFactVersion),
      { mount: internalMountId, factVersion: newestFactVersion, fact: hostFacts.encode({ type: 'timeCheckpointed' }) },
      toUsesFactRecord(newestFactVersion, { type: 'recordingStarted' }),
      ...facts.map((fact) => ({ mount: rootNamespaceMounts.token, factVersion: newestFactVersion, fact })),
    ],
    idempotency: undefined,
    restoredIndex: 0,
  });
  // Encrypt with a temporary `Barrier`, so that this node stays sealed until the entry is committed.
  const barrier = new Barrier({ clusterId, random });
  barrier.unseal(configuration, rootKey.copy());
  const encoder = barrier.entryEncoder();
  if (encoder === undefined) throw new LockstepError('internal', 'the new barrier failed to unseal');
  const sealed = encoder.encode(bootstrapLogPosition, nowMs, [bootstrapTransaction]);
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
export interface InitPgpKeys {
  /** One PGP key per share, or empty. */
  readonly shareKeys: readonly PgpKey[];
  readonly tokenKey: PgpKey | undefined;
}

/**
 * Builds the `sys/init` response in Vault's format. This is the only time that the shares and root token are revealed.
 */
export async function buildInitReply(
  initialized: ClusterInitialization,
  { shareKeys, tokenKey }: InitPgpKeys,
): Promise<JsonObject> {
  const { hex: keys, base64 } = await formatShares(initialized.shares, shareKeys);
  const hasAutoSeal = initialized.configuration.seals.some(({ kind }) => kind !== shamirSealType);
  const keyFields = hasAutoSeal
    ? { keys: [], keys_base64: [], recovery_keys: keys, recovery_keys_base64: base64 }
    : { keys, keys_base64: base64 };
  const { rootToken } = initialized;
  const token =
    tokenKey === undefined
      ? rootToken.revealText()
      : (await encryptWithPgp(tokenKey, rootToken.reveal())).toString('base64');
  return { ...keyFields, root_token: token };
}

// Rewraps the root key after a key service has rotated a seal's key, in two changes of the seal configuration:
//
// 1. The leader adds a wrapping with the current key version. Any wrapping unseals, so no node loses access.
// 2. The leader removes the others once every member, including each learner, has unwrapped the new one.
//
// The configuration holds all progress, so any leader continues.
// A saved snapshot has its own copy, which never changes.
import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import type { Secret } from '@lockstep/contract/secret';
import { generateSymmetricKey } from '@lockstep/seal/keyring';
import { wrappingsPerSealMax } from '@lockstep/seal/limits';
import { findLocalSealsUsedByCluster } from '@lockstep/seal/open-root-key';
import { hasUnwrappedRootKey, unwrapRootKeyWithAutoSeal, wrapRootKey } from '@lockstep/seal/root-key';
import { addWrapping, hasKeyVersions, listKeyVersions, selectWrapping } from '@lockstep/seal/wrappings';
import type { LeaderTask } from '../../../background/leader-tasks.ts';
import type { MemberQueries, MemberQuery } from '../../../background/member-queries.ts';
import { regionSealCheckTimeoutMs, rootKeyWrapTimeoutMs } from '../../../limits.ts';
import { changeSealConfiguration } from './change-configuration.ts';
import { auditAutomaticChange } from './key-rotator.ts';
import { testSeals } from './region-seals.ts';
import type { SealManagementDependencies as Node } from './seal-context.ts';

/** Interval between the leader's checks for a rotated seal key. Each encrypts one value with each seal. */
const rewrapCheckIntervalMs = 60_000;

/** One node's view of a seal's key. */
export type SealKeyStatus = {
  /** The key versions that wrap the root key. */
  readonly stored: readonly string[];
  /** The key version with which the key service now encrypts. Empty if that call failed. */
  readonly current: string;
  /** Why the node cannot use the current version. Empty if it can. */
  readonly error: string;
};

type KeyQuery = MemberQuery<
  { readonly name: string },
  { readonly kind: 'checked'; readonly version: number | undefined; readonly key: SealKeyStatus | undefined }
>;

/** Serves this node's part of a rewrap to the leader, and returns the leader's task. */
export function defineRewrapTask(node: Node & { readonly memberQueries: MemberQueries }): LeaderTask {
  const { sealController } = node;
  const query: KeyQuery = node.memberQueries.define(node.consensus, {
    topic: 'seal-key',
    timeoutMs: 2 * regionSealCheckTimeoutMs,
    handle: async ({ name }) => ({
      kind: 'checked',
      version: sealController.configuration?.version,
      key: await checkSealKey(sealController, name),
    }),
  });
  return {
    name: 'the check for rotated seal keys',
    intervalMs: rewrapCheckIntervalMs,
    run: ({ fork }) => {
      for (const { name } of sealController.autoSeals.filter(hasKeyVersions))
        fork(`the rewrap of seal ${name}`, ({ signal }) => advanceRewrap(node, query, name, signal));
    },
  };
}

/**
 * Finds the current version of a seal's key and, during a rewrap, unwraps the root key with that version alone.
 * Returns undefined if the node does not use the seal, or if its key has no versions.
 */
export async function checkSealKey(
  { configuration, autoSeals }: Pick<Node['sealController'], 'configuration' | 'autoSeals'>,
  name: string,
): Promise<SealKeyStatus | undefined> {
  const used =
    configuration && findLocalSealsUsedByCluster(configuration, autoSeals).find(({ seal }) => seal.name === name);
  if (configuration === undefined || used === undefined || !hasKeyVersions(used.seal)) return undefined;
  const signal = AbortSignal.timeout(regionSealCheckTimeoutMs);
  const stored = listKeyVersions(used.guarded);
  let current = '';
  try {
    // Encrypting a random value reveals the version, and needs no permission to read the key's metadata.
    const wrappedRootKey = await used.seal.wrap(generateSymmetricKey(randomBytes), Buffer.from('probe'), signal);
    current = listKeyVersions({ name, wrappedRootKey }).join();
    // A stored wrapping does not test the configured vault, because the seal falls back to the former one.
    if (used.seal.kind === 'azurekeyvault')
      (await used.seal.unwrap(wrappedRootKey, Buffer.from('probe'), signal)).wipe();
    const guarded = stored.length > 1 && selectTarget(used.guarded, current);
    if (guarded) (await unwrapRootKeyWithAutoSeal({ ...configuration, guarded }, used.seal, signal)).wipe();
    return { stored, current, error: '' };
  } catch (error) {
    return { stored, current, error: error instanceof LockstepError ? error.message : `seal "${name}" failed` };
  }
}

/** Returns the wrapping to keep: that of the current version, or the newest if there is no room to add that one. */
function selectTarget(guarded: WrappedRootKey, current: string): WrappedRootKey | undefined {
  const stored = listKeyVersions(guarded);
  return selectWrapping(guarded, stored.includes(current) ? current : (stored[wrappingsPerSealMax - 1] ?? current));
}

/** Takes the next step, if one is due and safe. `lockstep doctor` reports what a rewrap waits for. */
async function advanceRewrap(node: Node, query: KeyQuery, name: string, signal: AbortSignal): Promise<void> {
  const { configuration, autoSeals, barrier } = node.sealController;
  const own = await checkSealKey({ configuration, autoSeals }, name);
  const seal = autoSeals.find((one) => one.name === name);
  const guarded = configuration?.seals.find((one) => one.name === name);
  if (!configuration || !seal || !guarded || own?.error !== '' || own.stored.join() === own.current) return;
  // If another seal has unsealed the node, this one may point to the wrong service, which must not get the root key.
  if (!hasUnwrappedRootKey(seal) && (await testSeals({ configuration, autoSeals }, [name])) !== '') return;
  const { clusterId, version } = configuration;
  const commit = async (event: string, build: (rootKey: Secret) => Promise<WrappedRootKey>): Promise<void> => {
    const prepare = () =>
      barrier.prepareSealChange(async (rootKey, latest) => {
        // The checks apply to one configuration. After a rekey, its wrappings even hold another root key.
        if (latest.version !== version) throw new LockstepError('contended', 'the seals have changed');
        return latest.seals.with(configuration.seals.indexOf(guarded), await build(rootKey));
      });
    await auditAutomaticChange(node, `sys/seals/${name}`, () => changeSealConfiguration(node, prepare));
    node.log.named('seal').info(event, { seal: name });
  };
  const outcomes = await query(node.consensus.status().members, () => ({ name }), signal);
  const checks = outcomes.filter((outcome) => outcome.kind === 'checked');
  // If the nodes are configured with different keys, the choice must not depend on which of them leads.
  if (checks.some(({ key }) => key?.current && key.current !== own.current)) return;
  const selected = selectTarget(guarded, own.current);
  if (selected !== undefined) {
    const verified = checks.filter((check) => check.version === version && !check.key?.error);
    if (verified.length === outcomes.length) await commit('seal-rewrapped', async () => selected);
  } else
    await commit('seal-rewrap-started', async (rootKey) => {
      const options = { rootKey, clusterId, setId: guarded.setId, random: randomBytes };
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(rootKeyWrapTimeoutMs)]);
      const added = await wrapRootKey({ ...options, by: { kind: 'auto', seal }, signal: deadline });
      return addWrapping(guarded, added.guarded);
    });
}

import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { SealChoice } from '@lockstep/seal/root-key';
import { type FoundedCluster, foundCluster, type InitReaders, initReply } from './initialise-cluster.ts';
import type { Secret } from '@lockstep/contract/secret';
import { initialiseAgainMs, requestDeadlineMs } from '../limits.ts';
import { pause } from '../features/cluster/pause.ts';
import type { NodeContext } from './node-context.ts';
import { commitControl } from '../features/seals/commit-control.ts';

/**
 * Initializes the cluster with the given root token and no key shares, unless it is already initialized. Retries while
 * no leader or seal is available. Throws `failed-precondition` if auto-unseal is not configured.
 */
export async function initialiseByItself(node: NodeContext, rootToken: Secret): Promise<void> {
  const seals = node.keeper.autoSeals.map((seal): SealChoice => ({ kind: 'auto', seal }));
  if (seals.length === 0)
    throw new LockstepError(
      'failed-precondition',
      'automatic initialization requires auto-unseal: see docs/operations/seals.md',
    );
  while (!node.keeper.isInitialized) {
    try {
      (await found(node, { seals, rootToken })).rootToken.wipe();
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      node.log.info('initialization-waits', { reason: error.message });
      await pause(initialiseAgainMs);
    }
  }
}

/** Serves `sys/init` on any node: generates the cluster's keys and returns once the initialization is committed. */
export async function initialiseNode(
  node: NodeContext,
  seals: readonly SealChoice[],
  readers: InitReaders,
): Promise<JsonObject> {
  if (node.config.initialisesItself === true && node.keeper.autoSeals.length > 0)
    throw new LockstepError('failed-precondition', 'this cluster initializes itself from its file');
  return await initReply(await found(node, { seals }), readers);
}

async function found(
  node: NodeContext,
  of: { readonly seals: readonly SealChoice[]; readonly rootToken?: Secret },
): Promise<FoundedCluster> {
  if (node.keeper.isInitialized) throw new LockstepError('failed-precondition', 'Vault is already initialized');
  const founded = await foundCluster({
    ...of,
    clusterId: node.config.clusterId,
    nowMs: node.wallMs(),
    random: randomBytes,
    signal: AbortSignal.timeout(requestDeadlineMs),
  });
  await commitControl(node, founded.controlEntry, 'the initialization');
  // A concurrent initialization committed first, so these keys are useless.
  if (!node.keeper.hasAdopted(founded.configuration))
    throw new LockstepError('failed-precondition', 'Vault is already initialized');
  node.log.info('cluster-initialized', { seals: founded.configuration.seals.map(({ name }) => name).join(',') });
  founded.rootKey.wipe();
  return founded;
}

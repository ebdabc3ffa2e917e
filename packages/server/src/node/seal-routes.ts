import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { readPgpKeys, requireKeyForEach } from '@lockstep/seal/pgp-keys';
import type { SealChoice } from '@lockstep/seal/root-key';
import { shamirKind } from '@lockstep/seal/seal-configuration';
import type { DoorReply, DoorRequest } from '../request/door.ts';
import { handOver } from '../features/cluster/ask-leader.ts';
import { isOutside } from '../features/cluster/outside.ts';
import { initialiseNode } from './initialise-node.ts';
import { clusterName, type NodeContext } from './node-context.ts';
import { apiLevel, version } from '../version.ts';
import { unsealTryMs } from '../limits.ts';
import { initFields, unsealFields } from '../request/describe/seal-fields.ts';
import { requireCapability } from '../request/require-capability.ts';

/** Builds the response of `sys/seal-status`, which needs no token and works while sealed. */
export function sealStatus(node: NodeContext): JsonObject {
  const { config, keeper } = node;
  const { threshold, shares, given, nonce } = keeper.progress;
  // Before initialization, report the configured seals, so that clients know whether to request unseal or recovery
  // keys.
  const kinds = keeper.configuration?.seals.map(({ kind }) => kind) ?? config.seals.map(({ type }) => type);
  const autoKind = kinds.find((kind) => kind !== shamirKind);
  return {
    type: autoKind ?? shamirKind,
    initialized: keeper.isInitialized,
    sealed: keeper.isSealed,
    t: threshold,
    n: shares,
    progress: given,
    nonce,
    version: apiLevel,
    build_version: version,
    build_date: '',
    migration: false,
    recovery_seal: autoKind !== undefined,
    ...(autoKind === undefined ? {} : { recovery_seal_type: shamirKind }),
    storage_type: 'raft',
    removed_from_cluster: isOutside(node.consensus.standing()),
    ...(keeper.isSealed ? {} : { cluster_name: clusterName(node), cluster_id: config.clusterId }),
  };
}

export async function initialise(node: NodeContext, request: DoorRequest): Promise<JsonObject> {
  const { values } = parseFields(initFields, request.data);
  const seals = sealsAsked(node, values);
  const [name, other] =
    node.keeper.autoSeals.length === 0
      ? (['pgp_keys', 'recovery_pgp_keys'] as const)
      : (['recovery_pgp_keys', 'pgp_keys'] as const);
  if ((values[other]?.length ?? 0) > 0)
    throw fieldError(other, `can't be given: these shares are encrypted by ${name}`);
  const shareKeys = await readPgpKeys(name, values[name] ?? []);
  requireKeyForEach(
    name,
    shareKeys,
    seals.reduce((sum, seal) => sum + (seal.kind === 'shamir' ? seal.shares : 0), 0),
  );
  const forToken = values.root_token_pgp_key;
  const [tokenKey] = await readPgpKeys('root_token_pgp_key', forToken === '' ? [] : [forToken]);
  return await initialiseNode(node, seals, { shareKeys, tokenKey });
}

type InitValues = ReturnType<typeof parseFields<typeof initFields>>['values'];

/**
 * Selects the seals for initialization: Shamir shares alone, or all auto-unseal seals plus optional recovery shares, as
 * in Vault.
 */
function sealsAsked({ keeper }: NodeContext, asked: InitValues): readonly SealChoice[] {
  const { autoSeals } = keeper;
  if (autoSeals.length === 0) {
    if ((asked.recovery_shares ?? 0) > 0 || (asked.recovery_threshold ?? 0) > 0)
      throw new LockstepError('invalid-input', 'recovery_shares require auto-unseal; use secret_shares');
    return [{ kind: 'shamir', shares: asked.secret_shares ?? 5, threshold: asked.secret_threshold ?? 3 }];
  }
  const shares = asked.recovery_shares ?? 0;
  const threshold = asked.recovery_threshold ?? 0;
  const auto = autoSeals.map((seal): SealChoice => ({ kind: 'auto', seal }));
  return shares === 0 && threshold === 0 ? auto : [...auto, { kind: 'shamir', shares, threshold }];
}

export async function unseal(node: NodeContext, request: DoorRequest): Promise<JsonObject> {
  const { values } = parseFields(unsealFields, request.data);
  const { keeper } = node;
  if (values.migrate)
    throw fieldError(
      'migrate',
      'can not be given: unseal the nodes, then change their seals by lockstep seal add and remove',
    );
  if (!keeper.isInitialized)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  if (values.reset) keeper.resetProgress();
  else if (values.key !== '') keeper.giveShare(values.key);
  else if (keeper.autoSeals.length > 0) {
    keeper.allowOpening();
    await keeper.openByItself(AbortSignal.any([request.signal, AbortSignal.timeout(unsealTryMs)]));
  } else
    throw new LockstepError('invalid-input', "'key' must be specified in request body as JSON, or 'reset' set to true");
  return sealStatus(node);
}

/**
 * Seals only this node. It keeps storing entries and voting, and stays sealed until an operator unseals or restarts it.
 */
export async function seal(node: NodeContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, ['update', 'sudo']);
  node.consensus.transferLeader();
  node.keeper.sealByHand();
  node.log.info('sealed', { reason: 'asked' });
  return { kind: 'reply', requestId: request.requestId, reply: {} };
}

/** Transfers leadership to another node if this node is the leader. */
export async function stepDown(node: NodeContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, ['update', 'sudo']);
  if (node.consensus.status().raft.role === 'leader') await handOver(node.consensus, undefined);
  return { kind: 'reply', requestId: request.requestId, reply: {} };
}

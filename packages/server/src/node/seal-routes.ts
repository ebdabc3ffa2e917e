import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { readPgpKeys, requirePgpKeyPerShare } from '@lockstep/seal/pgp-keys';
import type { SealMethod } from '@lockstep/seal/root-key';
import { shamirSealType } from '@lockstep/seal/seal-configuration';
import type { ApiResponse, ApiRequest } from '../request/api-request.ts';
import { requestLeadershipTransfer } from '../features/cluster/leader-requests.ts';
import { isExcludedFromCluster } from '../features/cluster/excluded-node.ts';
import { initializeNode } from './initialize-node.ts';
import { getClusterName, type NodeContext } from './node-context.ts';
import { vaultApiVersion, version } from '../version.ts';
import { unsealTimeoutMs } from '../limits.ts';
import { initFields, unsealFields } from '../request/describe/seal-fields.ts';
import { requireCapability } from '../request/require-capability.ts';

/** Builds the response of `sys/seal-status`, which needs no token and works while sealed. */
export function buildSealStatus(node: NodeContext): JsonObject {
  const { config, sealController } = node;
  const { threshold, shares, given: input, nonce } = sealController.progress;
  // Before initialization, report the seals in the node's configuration. Clients use the seal type to choose between
  // unseal keys and recovery keys.
  const kinds = sealController.configuration?.seals.map(({ kind }) => kind) ?? config.seals.map(({ type }) => type);
  const autoKind = kinds.find((kind) => kind !== shamirSealType);
  return {
    type: autoKind ?? shamirSealType,
    initialized: sealController.isInitialized,
    sealed: !sealController.hasKeys,
    t: threshold,
    n: shares,
    progress: input,
    nonce,
    version: vaultApiVersion,
    build_version: version,
    build_date: '',
    migration: false,
    recovery_seal: autoKind !== undefined,
    ...(autoKind === undefined ? {} : { recovery_seal_type: shamirSealType }),
    storage_type: 'raft',
    removed_from_cluster: isExcludedFromCluster(node.consensus.membershipStatus()),
    ...(sealController.isSealed ? {} : { cluster_name: getClusterName(node), cluster_id: config.clusterId }),
  };
}

export async function handleInit(node: NodeContext, request: ApiRequest): Promise<JsonObject> {
  const { values } = parseFields(initFields, request.data);
  const seals = selectSeals(node, values);
  const [name, other] =
    node.sealController.autoSeals.length === 0
      ? (['pgp_keys', 'recovery_pgp_keys'] as const)
      : (['recovery_pgp_keys', 'pgp_keys'] as const);
  if ((values[other]?.length ?? 0) > 0)
    throw fieldError(other, `can't be given: these shares are encrypted by ${name}`);
  const shareKeys = await readPgpKeys(name, values[name] ?? []);
  requirePgpKeyPerShare(
    name,
    shareKeys,
    seals.reduce((sum, seal) => sum + (seal.kind === 'shamir' ? seal.shares : 0), 0),
  );
  const tokenPgpKey = values.root_token_pgp_key;
  const [tokenKey] = await readPgpKeys('root_token_pgp_key', tokenPgpKey === '' ? [] : [tokenPgpKey]);
  return await initializeNode(node, seals, { shareKeys, tokenKey });
}

type InitValues = ReturnType<typeof parseFields<typeof initFields>>['values'];

/**
 * Selects the seals for initialization: Shamir shares alone, or all auto-unseal seals plus optional recovery shares, as
 * in Vault.
 */
function selectSeals({ sealController }: NodeContext, values: InitValues): readonly SealMethod[] {
  const { autoSeals } = sealController;
  if (autoSeals.length === 0) {
    if ((values.recovery_shares ?? 0) > 0 || (values.recovery_threshold ?? 0) > 0)
      throw new LockstepError('invalid-input', 'recovery_shares require auto-unseal; use secret_shares');
    return [{ kind: 'shamir', shares: values.secret_shares ?? 5, threshold: values.secret_threshold ?? 3 }];
  }
  const shares = values.recovery_shares ?? 0;
  const threshold = values.recovery_threshold ?? 0;
  const auto = autoSeals.map((seal): SealMethod => ({ kind: 'auto', seal }));
  return shares === 0 && threshold === 0 ? auto : [...auto, { kind: 'shamir', shares, threshold }];
}

export async function handleUnseal(node: NodeContext, request: ApiRequest): Promise<JsonObject> {
  const { values } = parseFields(unsealFields, request.data);
  const { sealController } = node;
  if (values.migrate)
    throw fieldError(
      'migrate',
      'can not be given: unseal the nodes, then change their seals by lockstep seal add and remove',
    );
  if (!sealController.isInitialized)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  if (values.reset) sealController.resetProgress();
  else if (values.key !== '') sealController.submitShare(values.key);
  else if (sealController.autoSeals.length > 0) {
    sealController.allowAutoUnseal();
    await sealController.autoUnseal(AbortSignal.any([request.signal, AbortSignal.timeout(unsealTimeoutMs)]));
  } else
    throw new LockstepError('invalid-input', "'key' must be specified in request body as JSON, or 'reset' set to true");
  return buildSealStatus(node);
}

/**
 * Seals only this node. It keeps storing entries and voting, and stays sealed until an operator unseals or restarts it.
 */
export async function seal(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['update', 'sudo']);
  node.consensus.transferLeader();
  node.sealController.sealManually();
  node.log.named('seal').info('sealed', { reason: 'requested' });
  return { kind: 'reply', requestId: request.requestId, reply: {} };
}

/** Makes the leader transfer leadership. A follower forwards the request to the leader. */
export async function handleStepDown(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['update', 'sudo']);
  await requestLeadershipTransfer(node.consensus, undefined);
  return { kind: 'reply', requestId: request.requestId, reply: {} };
}

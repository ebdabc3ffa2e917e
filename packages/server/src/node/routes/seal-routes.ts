import type { Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  type FieldSpec,
  type FieldValues,
  integerField,
  listField,
  textField,
} from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { pgpKeyCharsMax } from '@lockstep/seal/limits';
import { readPgpKeys, requirePgpKeyPerShare } from '@lockstep/seal/pgp-keys';
import type { SealMethod } from '@lockstep/seal/root-key';
import { shamirSealType } from '@lockstep/seal/seal-configuration';
import { createNodeRouteFactory, type NodeRoute, type NodeReply } from '../../request/node-route.ts';
import { isExcludedFromCluster } from '../../features/cluster/members/excluded-node.ts';
import { initializeNode } from './initialize-node.ts';
import { getClusterName, type NodeContext, requireInitialized } from '../node-context.ts';
import { vaultApiVersion, version } from '../../version.ts';
import { lastUseFlushTimeoutMs } from '../../apply/inventory/limits.ts';
import { unsealTimeoutMs } from '../../limits.ts';
import { inventoryFeature } from '../../features/access/inventory/feature.ts';

const route = createNodeRouteFactory<NodeContext>();

const shareCount = (description: string): FieldSpec<number | undefined> =>
  integerField({ description, min: 0, max: 255 });

const initFields = {
  secret_shares: shareCount('Shares to split the unseal key into'),
  secret_threshold: shareCount('Shares needed to unseal'),
  recovery_shares: shareCount(
    'Number of recovery shares with auto-unseal; they can unseal the cluster if all other seals fail',
  ),
  recovery_threshold: shareCount('Recovery shares needed'),
  pgp_keys: listField({
    ifAllBlank: 'refuse',
    description: 'Base64-encoded PGP public keys that encrypt the shares, one per share',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  recovery_pgp_keys: listField({
    ifAllBlank: 'refuse',
    description: 'Base64-encoded PGP public keys that encrypt the recovery shares, one per share',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  root_token_pgp_key: textField({
    description: 'Base64-encoded PGP public key that encrypts the root token',
    default: '',
    max: pgpKeyCharsMax,
  }),
};

type InitValues = FieldValues<typeof initFields>;

const unsealFields = {
  key: textField({
    description: "One key share in hex or base64; omit it to use the node's auto-unseal seals",
    default: '',
  }),
  reset: booleanField({ description: 'Discard the shares submitted so far', default: false }),
  migrate: booleanField({
    display: 'hidden',
    description: 'Not supported: seals are changed while the cluster is running',
    default: false,
  }),
};

/** The routes that initialize, unseal and seal a node. */
export const sealRoutes: readonly NodeRoute<NodeContext>[] = [
  route.harmless({
    operation: 'read',
    path: 'seal-status',
    summary: 'Read the seal status and unseal progress of this node',
    access: 'public',
    isPriority: true,
    namespaces: 'ignored',
    fields: {},
    handle: (node) => toFlatReply(buildSealStatus(node)),
  }),
  route.harmless({
    operation: 'read',
    path: 'init',
    summary: 'Check whether the cluster is initialized',
    access: 'public',
    fields: {},
    handle: (node) => toFlatReply({ initialized: node.sealController.isInitialized }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'init',
    summary: "Initialize the cluster's keys and root token",
    access: 'public',
    fields: initFields,
    handle: async (node, values) => toFlatReply(await initialize(node, values)),
  }),
  route.reviewed({
    operation: 'write',
    path: 'unseal',
    summary: 'Submit an unseal key share',
    access: 'public',
    isPriority: true,
    fields: unsealFields,
    handle: async (node, values, { request }) => toFlatReply(await unseal(node, values, request.signal)),
  }),
  route.reviewed({
    operation: 'write',
    path: 'seal',
    summary: 'Seal this node',
    access: 'sudo',
    isPriority: true,
    fields: {},
    handle: seal,
  }),
];

function toFlatReply(body: JsonObject): NodeReply {
  return { kind: 'flat', status: 200, body };
}

function buildSealStatus(node: NodeContext): JsonObject {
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

async function initialize(node: NodeContext, values: InitValues): Promise<JsonObject> {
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

async function unseal(
  node: NodeContext,
  values: FieldValues<typeof unsealFields>,
  signal: AbortSignal,
): Promise<JsonObject> {
  const { sealController } = node;
  if (values.migrate)
    throw fieldError(
      'migrate',
      'can not be given: unseal the nodes, then change their seals by lockstep seal add and remove',
    );
  requireInitialized(node);
  if (values.reset) sealController.resetProgress();
  else if (values.key !== '') sealController.submitShare(values.key);
  else if (sealController.autoSeals.length > 0) {
    sealController.allowAutoUnseal();
    await sealController.autoUnseal(AbortSignal.any([signal, AbortSignal.timeout(unsealTimeoutMs)]));
  } else
    throw new LockstepError('invalid-input', "'key' must be specified in request body as JSON, or 'reset' set to true");
  return buildSealStatus(node);
}

/**
 * Seals only this node. It keeps storing entries and voting, and stays sealed until an operator unseals or restarts it.
 */
async function seal(node: NodeContext): Promise<Reply> {
  await node.features.use(inventoryFeature).useWriter.flush(lastUseFlushTimeoutMs);
  node.consensus.transferLeader();
  node.sealController.sealManually();
  node.log.named('seal').info('sealed', { reason: 'requested' });
  return {};
}

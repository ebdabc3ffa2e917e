import { randomBytes } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { integerField, parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import { freshKey } from '@lockstep/seal/keyring';
import { openRootKey } from '@lockstep/seal/open-root-key';
import { guardRootKey, splitRootKey } from '@lockstep/seal/root-key';
import { type SealConfiguration, shamirKind, sharesOf } from '@lockstep/seal/seal-configuration';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { shareTexts } from '@lockstep/seal/shamir/share';
import type { DoorReply, DoorRequest } from '../../request/door.ts';
import { requestDeadlineMs } from '../../limits.ts';
import { changeConfiguration, rotateKeyring } from './change-configuration.ts';
import { guardedByAll } from './guarded-by-all.ts';
import { requireCapability } from '../../request/require-capability.ts';
import type { SealContext } from './seal-context.ts';

const prefix = 'sys/seals/';

/** Returns the handler for `sys/seals` or `sys/seals/<name>`, or undefined for any other request. */
export function sealsRoute(
  request: Pick<DoorRequest, 'operation' | 'path'>,
): ((node: SealContext, request: DoorRequest) => Promise<DoorReply>) | undefined {
  const { operation, path } = request;
  if (path === 'sys/seals' && (operation === 'read' || operation === 'list')) return list;
  const name = path.startsWith(prefix) ? path.slice(prefix.length) : '';
  if (name === '') return undefined;
  if (operation === 'write') return (node, asked) => changed(node, asked, () => add(node, asked, name));
  return operation === 'delete' ? (node, asked) => changed(node, asked, () => remove(node, name)) : undefined;
}

async function list(node: SealContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, [request.operation === 'list' ? 'list' : 'read']);
  const seals = node.keeper.configuration?.seals ?? [];
  const told = seals.map(({ name, kind, shares, threshold }): JsonObject => {
    const isHere = node.keeper.autoSeals.some((own) => own.name === name && own.kind === kind);
    return { name, type: kind, shares, threshold, on_this_node: kind === shamirKind || isHere };
  });
  return {
    kind: 'reply',
    requestId: request.requestId,
    reply: { data: { keys: seals.map(({ name }) => name), seals: told } },
  };
}

async function changed(node: SealContext, request: DoorRequest, change: () => Promise<Reply>): Promise<DoorReply> {
  await requireCapability(node, request, [request.operation === 'delete' ? 'delete' : 'update', 'sudo']);
  return { kind: 'reply', requestId: request.requestId, reply: await change() };
}

const shareFields = {
  secret_shares: integerField({ description: 'Number of shares to generate', min: 1, max: 255, default: 5 }),
  secret_threshold: integerField({ description: 'Shares needed to unseal', min: 1, max: 255, default: 3 }),
} as const;

/**
 * Wraps the root key with a seal from this node's configuration. An existing seal is rewrapped with its current key.
 */
async function add(node: SealContext, request: DoorRequest, name: string): Promise<Reply> {
  if (name === shamirKind) return await addShares(node, request);
  const { keeper, log } = node;
  const seal = keeper.autoSeals.find((own) => own.name === name);
  if (seal === undefined)
    throw new LockstepError(
      'failed-precondition',
      `this node is not configured with a seal "${name}": configure it on each node, start them again one by one, then add it`,
    );
  const signal = AbortSignal.timeout(requestDeadlineMs);
  await changeConfiguration(node, () =>
    keeper.barrier.resealed(async (rootKey, { clusterId, seals }) => {
      const by = { kind: 'auto', seal } as const;
      const { guarded } = await guardRootKey({ rootKey, clusterId, by, random: randomBytes, signal });
      // Auto-unseal seals come first, because the first seal is reported as the cluster's seal type.
      return [guarded, ...seals.filter((other) => other.name !== name)].sort(sharesLast);
    }),
  );
  log.info('seal-added', { seal: name });
  return {};
}

function sharesLast(a: WrappedRootKey, b: WrappedRootKey): number {
  return Number(a.kind === shamirKind) - Number(b.kind === shamirKind);
}

async function addShares(node: SealContext, request: DoorRequest): Promise<Reply> {
  const { secret_shares: shares, secret_threshold: threshold } = parseFields(shareFields, request.data).values;
  let made: readonly Secret[] = [];
  await changeConfiguration(node, () =>
    node.keeper.barrier.resealed(async (rootKey, inForce) => {
      if (sharesOf(inForce) !== undefined)
        throw new LockstepError('failed-precondition', 'key shares already exist: use rekey to replace them');
      const by = { shares, threshold };
      const guard = splitRootKey({ rootKey, clusterId: inForce.clusterId, by, random: randomBytes });
      made = guard.shares;
      return [...inForce.seals, guard.guarded];
    }),
  );
  node.log.info('seal-added', { seal: shamirKind });
  const texts = made.map(shareTexts);
  return { data: { keys: texts.map(({ hex }) => hex), keys_base64: texts.map(({ base64 }) => base64) } };
}

/** Removes a seal after checking that a remaining one can still unseal the cluster. */
async function remove(node: SealContext, name: string): Promise<Reply> {
  const { keeper, log, wallMs } = node;
  const without = (inForce: SealConfiguration): readonly WrappedRootKey[] => {
    const left = inForce.seals.filter((seal) => seal.name !== name);
    if (left.length === inForce.seals.length)
      throw new LockstepError('not-found', `the cluster is not sealed by "${name}"`);
    if (left.length === 0)
      throw new LockstepError(
        'failed-precondition',
        `"${name}" is the only seal of the cluster: add another one first`,
      );
    return left;
  };
  const { configuration } = keeper;
  if (configuration === undefined) throw new LockstepError('sealed', 'Vault is sealed');
  const left = { ...configuration, seals: without(configuration) };
  const keepsShares = sharesOf(left) !== undefined;
  if (!keepsShares) (await openRootKey(left, keeper.autoSeals, AbortSignal.timeout(requestDeadlineMs))).wipe();
  if (keepsShares)
    await changeConfiguration(node, () => keeper.barrier.resealed(async (_, inForce) => without(inForce)));
  else {
    // With no share holders to involve, replace the root key now with one that the removed seal never wrapped.
    const rootKey = freshKey(randomBytes);
    await changeConfiguration(node, () =>
      keeper.barrier.rekeyed(
        rootKey,
        async (inForce) =>
          await guardedByAll({ ...inForce, seals: without(inForce) }, { keeper, rootKey, random: randomBytes }),
      ),
    );
    rootKey.wipe();
    await rotateKeyring(node, wallMs);
  }
  log.info('seal-removed', { seal: name });
  if (!keepsShares || name === shamirKind) return {};
  const warning = `Anyone with access to "${name}" can still decrypt older copies of the log, and the root key in them. Rekey to replace it.`;
  return { warnings: [warning] };
}

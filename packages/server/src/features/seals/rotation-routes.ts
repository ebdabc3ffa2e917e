import { randomBytes } from 'node:crypto';
import { goDuration } from '@lockstep/contract/duration';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { defaultRotation } from '@lockstep/seal/key-rotation';
import { freshKey } from '@lockstep/seal/keyring';
import { sharesOf } from '@lockstep/seal/seal-configuration';
import type { DoorReply, DoorRequest } from '../../request/door.ts';
import { changeConfiguration, rotateKeyring } from './change-configuration.ts';
import { guardedByAll } from './guarded-by-all.ts';
import { rotationFields } from '../../request/describe/seal-fields.ts';
import { requireCapability } from '../../request/require-capability.ts';
import type { SealContext } from './seal-context.ts';

type Route = (node: SealContext, request: DoorRequest) => Promise<DoorReply>;

/** Routes for key rotation. The newest key version encrypts new data, and older versions still decrypt. */
export const rotationRoutes: { readonly [operationAndPath: string]: Route } = {
  'write sys/rotate': rotate,
  'write sys/rotate/keyring': rotate,
  'write sys/rotate/root': rotateRoot,
  'read sys/key-status': async (node, request) => {
    await requireCapability(node, request, ['read']);
    return answer(request, keyStatus(node));
  },
  'read sys/rotate/config': readConfig,
  'write sys/rotate/config': configure,
  'read sys/rotate/keyring/config': readConfig,
  'write sys/rotate/keyring/config': configure,
};

function answer(request: DoorRequest, data?: JsonObject): DoorReply {
  return { kind: 'reply', requestId: request.requestId, reply: data === undefined ? {} : { data } };
}

async function rotate(node: SealContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, ['update', 'sudo']);
  await rotateKeyring(node, node.wallMs);
  node.log.info('keyring-rotated', { reason: 'asked' });
  return answer(request);
}

/** Rotates the root key without a quorum of share holders. Allowed only if the cluster has no key shares. */
async function rotateRoot(node: SealContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, ['update', 'sudo']);
  const { keeper } = node;
  const rootKey = freshKey(randomBytes);
  await changeConfiguration(node, () =>
    keeper.barrier.rekeyed(rootKey, async (inForce) => {
      if (sharesOf(inForce) !== undefined)
        throw new LockstepError(
          'failed-precondition',
          'key shares also protect the root key: rotate it with their holders through sys/rotate/root/init',
        );
      return await guardedByAll(inForce, { keeper, rootKey, random: randomBytes });
    }),
  );
  await rotateKeyring(node, node.wallMs);
  node.log.info('root-key-rotated');
  return answer(request);
}

async function readConfig(node: SealContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, ['read', 'sudo']);
  const { isEnabled, intervalSeconds, operationsMax } = node.keeper.configuration?.rotation ?? defaultRotation;
  const interval = intervalSeconds === 0 ? 0 : goDuration(intervalSeconds);
  return answer(request, { enabled: isEnabled, interval, max_operations: operationsMax });
}

/**
 * Builds the response of `sys/key-status`. `encryptions` counts log entries since the last rotation, because each is
 * encrypted once.
 */
function keyStatus(node: SealContext): JsonObject {
  const { state } = node.keeper.barrier;
  const newest = state.state === 'unsealed' ? state.keyring.versions().at(-1) : undefined;
  if (newest === undefined) throw new LockstepError('sealed', 'Vault is sealed');
  return {
    term: newest.version,
    install_time: new Date(newest.createdMs).toISOString(),
    encryptions: operationsOf(node),
  };
}

/** Returns the number of log entries encrypted with the newest key version. */
export function operationsOf({ keeper, consensus }: Pick<SealContext, 'keeper' | 'consensus'>): number {
  return Math.max(0, consensus.status().raft.commit - (keeper.configuration?.keyFromIndex ?? 0));
}

/** Minimum automatic rotation interval, as in Vault. */
const intervalSecondsMin = 86_400;

async function configure(node: SealContext, request: DoorRequest): Promise<DoorReply> {
  await requireCapability(node, request, ['update', 'sudo']);
  const { enabled, interval, max_operations: operationsMax } = parseFields(rotationFields, request.data).values;
  if (interval !== undefined && interval !== 0 && interval < intervalSecondsMin)
    throw fieldError('interval', `must be greater or equal to ${goDuration(intervalSecondsMin)}`);
  const { keeper } = node;
  await changeConfiguration(node, () => {
    const now = keeper.configuration?.rotation ?? defaultRotation;
    return keeper.barrier.withRotation({
      isEnabled: enabled ?? now.isEnabled,
      intervalSeconds: interval ?? now.intervalSeconds,
      operationsMax: operationsMax ?? now.operationsMax,
    });
  });
  return answer(request);
}

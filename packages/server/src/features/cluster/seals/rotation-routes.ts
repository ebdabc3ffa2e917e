import { randomBytes } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { formatGoDuration } from '@lockstep/contract/duration';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldValues, integerField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { defaultKeyRotationPolicy } from '@lockstep/seal/key-rotation';
import { generateSymmetricKey } from '@lockstep/seal/keyring';
import { findShamirSeal } from '@lockstep/seal/seal-configuration';
import { createNodeRouteFactory, type NodeRoute, defineAliases } from '../../../request/node-route.ts';
import { changeSealConfiguration, rotateKeyring } from './change-configuration.ts';
import { wrapRootKeyWithAutoSeals } from './wrap-with-auto-seals.ts';
import type { SealManagementDependencies } from './seal-context.ts';

const route = createNodeRouteFactory<SealManagementDependencies>();

/** Minimum value of `max_operations`, as in Vault. */
const operationsMin = 1_000_000;

const keyRotationFields = {
  enabled: booleanField({ description: 'Rotate the keyring automatically' }),
  interval: durationField({ description: 'Maximum age of a key version before rotation; 0 means no limit' }),
  max_operations: integerField({
    description: 'Maximum number of log entries encrypted with one key version',
    min: operationsMin,
    max: defaultKeyRotationPolicy.operationsMax,
  }),
};

/** Routes for key rotation. The newest key version encrypts new data, and older versions still decrypt. */
export const keyRotationRoutes: readonly NodeRoute<SealManagementDependencies>[] = [
  ...defineAliases(['rotate', 'rotate/keyring'], (prefix) => [
    route.reviewed({
      operation: 'write',
      path: prefix,
      summary: 'Add a new encryption key; old keys still decrypt',
      access: 'sudo',
      waitsForStandby: true,
      fields: {},
      handle: rotate,
    }),
    route.harmless({
      operation: 'read',
      path: `${prefix}/config`,
      summary: 'Read the settings of automatic key rotation',
      access: 'sudo',
      fields: {},
      handle: readConfig,
    }),
    route.reviewed({
      operation: 'write',
      path: `${prefix}/config`,
      summary: 'Configure automatic key rotation',
      access: 'sudo',
      fields: keyRotationFields,
      handle: configure,
    }),
  ]),
  route.reviewed({
    operation: 'write',
    path: 'rotate/root',
    summary: 'Replace the root key of a cluster without shares',
    access: 'sudo',
    waitsForStandby: true,
    fields: {},
    handle: rotateRoot,
  }),
  route.harmless({
    operation: 'read',
    path: 'key-status',
    summary: 'Read the version and installation time of the active encryption key',
    access: 'token',
    fields: {},
    handle: (node) => ({ data: buildKeyStatus(node) }),
  }),
];

async function rotate(node: SealManagementDependencies): Promise<Reply> {
  await rotateKeyring(node, node.wallMs);
  node.log.named('seal').info('keyring-rotated', { reason: 'requested' });
  return {};
}

/** Rotates the root key without a quorum of share holders. Allowed only if the cluster has no key shares. */
async function rotateRoot(node: SealManagementDependencies): Promise<Reply> {
  const { sealController } = node;
  const rootKey = generateSymmetricKey(randomBytes);
  await changeSealConfiguration(node, () =>
    sealController.barrier.prepareRekey(rootKey, async (current) => {
      if (findShamirSeal(current) !== undefined)
        throw new LockstepError(
          'failed-precondition',
          'key shares also protect the root key: rotate it with their holders through sys/rotate/root/init',
        );
      return await wrapRootKeyWithAutoSeals(current, { sealController, rootKey, random: randomBytes });
    }),
  );
  await rotateKeyring(node, node.wallMs);
  node.log.named('seal').info('root-key-rotated');
  return {};
}

function readConfig(node: SealManagementDependencies): Reply {
  const { isEnabled, intervalSeconds, operationsMax } =
    node.sealController.configuration?.rotation ?? defaultKeyRotationPolicy;
  const interval = intervalSeconds === 0 ? 0 : formatGoDuration(intervalSeconds);
  return { data: { enabled: isEnabled, interval, max_operations: operationsMax } };
}

/**
 * Builds the response of `sys/key-status`. Its `encryptions` field is the number of log entries since the last key
 * rotation.
 */
function buildKeyStatus(node: SealManagementDependencies): JsonObject {
  const { state } = node.sealController.barrier;
  const newest = state.state === 'unsealed' ? state.keyring.versions().at(-1) : undefined;
  if (newest === undefined) throw new LockstepError('sealed', 'Vault is sealed');
  return {
    term: newest.version,
    install_time: new Date(newest.createdMs).toISOString(),
    encryptions: countKeyEncryptions(node),
  };
}

/** Returns the number of log entries encrypted with the newest key version. */
export function countKeyEncryptions({
  sealController,
  consensus,
}: Pick<SealManagementDependencies, 'sealController' | 'consensus'>): number {
  return Math.max(0, consensus.status().raft.commit - (sealController.configuration?.keyFromIndex ?? 0));
}

/** Minimum automatic rotation interval, as in Vault. */
const intervalSecondsMin = 86_400;

async function configure(
  node: SealManagementDependencies,
  { enabled, interval, max_operations: operationsMax }: FieldValues<typeof keyRotationFields>,
): Promise<Reply> {
  if (interval !== undefined && interval !== 0 && interval < intervalSecondsMin)
    throw fieldError('interval', `must be greater or equal to ${formatGoDuration(intervalSecondsMin)}`);
  const { sealController } = node;
  await changeSealConfiguration(node, () => {
    const current = sealController.configuration?.rotation ?? defaultKeyRotationPolicy;
    return sealController.barrier.withRotation({
      isEnabled: enabled ?? current.isEnabled,
      intervalSeconds: interval ?? current.intervalSeconds,
      operationsMax: operationsMax ?? current.operationsMax,
    });
  });
  return {};
}

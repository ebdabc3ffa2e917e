import { randomBytes } from 'node:crypto';
import { formatGoDuration } from '@lockstep/contract/duration';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { defaultKeyRotationPolicy } from '@lockstep/seal/key-rotation';
import { generateSymmetricKey } from '@lockstep/seal/keyring';
import { findShamirSeal } from '@lockstep/seal/seal-configuration';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import { changeSealConfiguration, rotateKeyring } from './change-configuration.ts';
import { wrapRootKeyWithAutoSeals } from './wrap-with-auto-seals.ts';
import { keyRotationFields } from '../../request/describe/seal-fields.ts';
import { requireCapability } from '../../request/require-capability.ts';
import type { SealManagementDependencies } from './seal-context.ts';

type Route = (node: SealManagementDependencies, request: ApiRequest) => Promise<ApiResponse>;

/** Routes for key rotation. The newest key version encrypts new data, and older versions still decrypt. */
export const keyRotationRoutes: { readonly [operationAndPath: string]: Route } = {
  'write sys/rotate': rotate,
  'write sys/rotate/keyring': rotate,
  'write sys/rotate/root': rotateRoot,
  'read sys/key-status': async (node, request) => {
    await requireCapability(node, request, ['read']);
    return buildResponse(request, buildKeyStatus(node));
  },
  'read sys/rotate/config': readConfig,
  'write sys/rotate/config': configure,
  'read sys/rotate/keyring/config': readConfig,
  'write sys/rotate/keyring/config': configure,
};

function buildResponse(request: ApiRequest, data?: JsonObject): ApiResponse {
  return { kind: 'reply', requestId: request.requestId, reply: data === undefined ? {} : { data } };
}

async function rotate(node: SealManagementDependencies, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['update', 'sudo']);
  await rotateKeyring(node, node.wallMs);
  node.log.named('seal').info('keyring-rotated', { reason: 'requested' });
  return buildResponse(request);
}

/** Rotates the root key without a quorum of share holders. Allowed only if the cluster has no key shares. */
async function rotateRoot(node: SealManagementDependencies, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['update', 'sudo']);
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
  return buildResponse(request);
}

async function readConfig(node: SealManagementDependencies, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['read', 'sudo']);
  const { isEnabled, intervalSeconds, operationsMax } =
    node.sealController.configuration?.rotation ?? defaultKeyRotationPolicy;
  const interval = intervalSeconds === 0 ? 0 : formatGoDuration(intervalSeconds);
  return buildResponse(request, { enabled: isEnabled, interval, max_operations: operationsMax });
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

async function configure(node: SealManagementDependencies, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['update', 'sudo']);
  const { enabled, interval, max_operations: operationsMax } = parseFields(keyRotationFields, request.data).values;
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
  return buildResponse(request);
}

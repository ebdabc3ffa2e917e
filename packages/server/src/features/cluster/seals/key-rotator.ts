import { randomUUID } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { isKeyRotationDue } from '@lockstep/seal/key-rotation';
import { toErrorLogFields } from '../../../telemetry/log.ts';
import { rotateKeyring } from './change-configuration.ts';
import { countKeyEncryptions } from './rotation-routes.ts';
import type { SealManagementDependencies } from './seal-context.ts';

/**
 * Rotates the keyring on the leader when the active key reaches its age or usage limit. Each rotation is audited like
 * an operator's request.
 */
export async function rotateKeyringIfDue(node: SealManagementDependencies): Promise<void> {
  const { log } = node;
  try {
    if (!isDue(node)) return;
    await auditAutomaticChange(node, 'sys/rotate', () => rotateKeyring(node, node.wallMs));
    log.named('seal').info('keyring-rotated', { reason: 'due' });
  } catch (error) {
    // If leadership or the quorum was lost, the next leader retries the rotation.
    if (error instanceof LockstepError) log.named('seal').warn('keyring-not-rotated', { reason: error.message });
    else log.named('seal').error('keyring-not-rotated', toErrorLogFields(error));
  }
}

function isDue(node: SealManagementDependencies): boolean {
  const { sealController, wallMs } = node;
  const { state } = sealController.barrier;
  if (state.state === 'sealed') return false;
  const createdMs = state.keyring.versions().at(-1)?.createdMs ?? wallMs();
  return isKeyRotationDue(state.configuration.rotation, {
    // A key that a wrong clock dated in the future must not wait for that date.
    ageMs: Math.abs(wallMs() - createdMs),
    operations: countKeyEncryptions(node),
  });
}

/** Audits a change by the leader like an operator's write to `path`. */
export async function auditAutomaticChange(
  { runtime }: Pick<SealManagementDependencies, 'runtime'>,
  path: string,
  change: () => Promise<unknown>,
): Promise<void> {
  const lines = runtime.audit.begin({
    operation: 'write',
    path,
    data: {},
    token: undefined,
    remoteAddress: '',
    transport: 'autopilot',
    requestId: randomUUID(),
  });
  const caller = { accessor: '', displayName: 'autopilot', policies: [] };
  await lines.writeRequest({ caller });
  await change();
  await lines.writeResponse({});
}

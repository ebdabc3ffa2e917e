import { randomUUID } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { isKeyRotationDue } from '@lockstep/seal/key-rotation';
import { keyRotationCheckIntervalMs } from '../../limits.ts';
import { toErrorLogFields } from '../../telemetry/log.ts';
import { rotateKeyring } from './change-configuration.ts';
import { countKeyEncryptions } from './rotation-routes.ts';
import type { SealManagementDependencies } from './seal-context.ts';

type Dependencies = Pick<
  SealManagementDependencies,
  'sealController' | 'consensus' | 'pendingWrites' | 'runtime' | 'log' | 'wallMs'
>;

/**
 * Rotates the keyring on the leader when the active key reaches its age or usage limit. Each rotation is audited like
 * an operator's request.
 */
export class KeyRotator {
  readonly #deps: Dependencies;
  readonly #setTimer: (ms: number, run: () => void) => () => void;
  #stopTimer: () => void = () => undefined;
  #inFlight: Promise<void> | undefined;
  #isClosed = false;

  constructor(deps: Dependencies, setTimer: (ms: number, run: () => void) => () => void) {
    this.#deps = deps;
    this.#setTimer = setTimer;
    this.#scheduleCheck();
  }

  /** Stops the timer and waits for any rotation in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#inFlight;
  }

  #scheduleCheck(): void {
    if (this.#isClosed) return;
    this.#stopTimer = this.#setTimer(keyRotationCheckIntervalMs, () => {
      this.#inFlight = this.#rotateIfDue().finally(() => this.#scheduleCheck());
    });
  }

  async #rotateIfDue(): Promise<void> {
    const { log } = this.#deps;
    try {
      if (this.#isDue()) await this.#rotate();
    } catch (error) {
      // If leadership or the quorum was lost, the next leader retries the rotation.
      if (error instanceof LockstepError) log.named('seal').warn('keyring-not-rotated', { reason: error.message });
      else log.named('seal').error('keyring-not-rotated', toErrorLogFields(error));
    }
  }

  #isDue(): boolean {
    const { sealController, consensus, wallMs } = this.#deps;
    const { state } = sealController.barrier;
    if (state.state === 'sealed' || consensus.status().raft.role !== 'leader') return false;
    const createdMs = state.keyring.versions().at(-1)?.createdMs ?? wallMs();
    return isKeyRotationDue(state.configuration.rotation, {
      // A key that a wrong clock dated in the future must not wait for that date.
      ageMs: Math.abs(wallMs() - createdMs),
      operations: countKeyEncryptions(this.#deps),
    });
  }

  async #rotate(): Promise<void> {
    const { runtime, log, wallMs } = this.#deps;
    const lines = runtime.audit.begin({
      operation: 'write',
      path: 'sys/rotate',
      data: {},
      token: undefined,
      remoteAddress: '',
      transport: 'autopilot',
      requestId: randomUUID(),
    });
    const caller = { accessor: '', displayName: 'autopilot', policies: [] };
    await lines.request({ caller });
    await rotateKeyring(this.#deps, wallMs);
    log.named('seal').info('keyring-rotated', { reason: 'due' });
    await lines.response({});
  }
}

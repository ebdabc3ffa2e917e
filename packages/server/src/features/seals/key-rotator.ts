import { randomUUID } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { isRotationDue } from '@lockstep/seal/key-rotation';
import { rotationCheckMs } from '../../limits.ts';
import { faultFields } from '../../telemetry/log.ts';
import { rotateKeyring } from './change-configuration.ts';
import { operationsOf } from './rotation-routes.ts';
import type { SealContext } from './seal-context.ts';

type Parts = Pick<SealContext, 'keeper' | 'consensus' | 'pendingWrites' | 'host' | 'log' | 'wallMs'>;

/**
 * Rotates the keyring on the leader when the active key reaches its age or usage limit. Each rotation is audited like
 * an operator's request.
 */
export class KeyRotator {
  readonly #parts: Parts;
  readonly #setTimer: (ms: number, run: () => void) => () => void;
  #stopTimer: () => void = () => undefined;
  #underWay: Promise<void> | undefined;
  #isClosed = false;

  constructor(parts: Parts, setTimer: (ms: number, run: () => void) => () => void) {
    this.#parts = parts;
    this.#setTimer = setTimer;
    this.#wait();
  }

  /** Stops the timer and waits for any rotation in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#underWay;
  }

  #wait(): void {
    if (this.#isClosed) return;
    this.#stopTimer = this.#setTimer(rotationCheckMs, () => {
      this.#underWay = this.#rotateWhereDue().finally(() => this.#wait());
    });
  }

  async #rotateWhereDue(): Promise<void> {
    const { log } = this.#parts;
    try {
      if (this.#isDue()) await this.#rotate();
    } catch (error) {
      // If leadership or the quorum was lost, the next leader retries the rotation.
      if (error instanceof LockstepError) log.info('keyring-not-rotated', { reason: error.message });
      else log.error('keyring-not-rotated', faultFields(error));
    }
  }

  #isDue(): boolean {
    const { keeper, consensus, wallMs } = this.#parts;
    const { state } = keeper.barrier;
    if (state.state === 'sealed' || consensus.status().raft.role !== 'leader') return false;
    const createdMs = state.keyring.versions().at(-1)?.createdMs ?? wallMs();
    return isRotationDue(state.configuration.rotation, {
      ageMs: wallMs() - createdMs,
      operations: operationsOf(this.#parts),
    });
  }

  async #rotate(): Promise<void> {
    const { host, log, wallMs } = this.#parts;
    const lines = host.audit.begin({
      operation: 'write',
      path: 'sys/rotate',
      data: {},
      token: undefined,
      remoteAddress: '',
      door: 'autopilot',
      requestId: randomUUID(),
    });
    const caller = { accessor: '', displayName: 'autopilot', policies: [] };
    await lines.request({ caller, mount: { engine: { kind: 'system' }, view: { path: 'sys/' } } });
    await rotateKeyring(this.#parts, wallMs);
    log.info('keyring-rotated', { reason: 'due' });
    await lines.response({});
  }
}

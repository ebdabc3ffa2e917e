import type { EventLoop } from './turn-scheduler.ts';

/** An event loop whose time and turns a test controls. */
export class VirtualEventLoop implements EventLoop {
  timeMs = 0;
  /** The part of the time in which the thread runs. */
  cpuShare = 1;
  readonly #afterIo: (() => void)[] = [];
  readonly #afterMicrotasks: (() => void)[] = [];

  readonly nowMs = (): number => this.timeMs;
  readonly cpuMs = (): number => this.timeMs * this.cpuShare;
  readonly afterIo = (run: () => void): void => void this.#afterIo.push(run);
  readonly afterMicrotasks = (run: () => void): void => void this.#afterMicrotasks.push(run);

  get isIdle(): boolean {
    return this.#afterIo.length === 0;
  }

  runTurn(): void {
    for (const run of this.#afterIo.splice(0)) {
      run();
      while (this.#afterMicrotasks.length > 0) this.#afterMicrotasks.shift()?.();
    }
  }
}

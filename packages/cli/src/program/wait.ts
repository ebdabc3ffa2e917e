// The `--wait` option, which spares scripts a loop around a command.
import { setTimeout as sleep } from 'node:timers/promises';
import { transientErrorCodes } from '@lockstep/client/attempts';
import { tryParseDuration } from '@lockstep/contract/duration';
import { Option } from 'commander';
import type { ApiClient } from '../connection/api.ts';
import { CliConnectionError, CliError, createLocalError, remoteErrorExitCode } from './failure.ts';
import { replaceControlCharacters } from './output.ts';
import type { Terminal } from './terminal.ts';

const pollIntervalMs = 1_000;
/** The last read needs time too, so a silent node can delay the end of a wait by this much. */
const readTimeoutMsMin = 5_000;

export interface WaitOptions {
  readonly wait?: string;
}

/** One deadline for all the requests of a command. Without `--wait`, each method makes one attempt. */
export class Wait {
  readonly #terminal: Terminal;
  readonly #duration: string | undefined;
  readonly #deadlineMs: number;
  #reported = '';

  constructor(terminal: Terminal, { wait }: WaitOptions) {
    this.#terminal = terminal;
    this.#duration = wait;
    this.#deadlineMs = performance.now() + parseWaitMs(wait);
  }

  /**
   * Repeats a read while the node is unavailable, or `findObstacle` returns a reason to wait. At the deadline, it
   * returns the last result or throws the last error, so that the command ends as it would without `--wait`.
   */
  read<T>(
    api: ApiClient,
    read: (api: ApiClient) => Promise<T>,
    findObstacle: (result: T) => string | undefined = () => undefined,
  ): Promise<T> {
    if (this.#duration === undefined) return read(api);
    const getTimeoutMs = (): number =>
      Math.min(api.timeoutMs, Math.max(readTimeoutMsMin, Math.ceil(this.#deadlineMs - performance.now())));
    return this.#repeat(() => read(api.withTimeout(getTimeoutMs())), isUnavailable, findObstacle);
  }

  /** Repeats a write only while it certainly had no effect: it was not sent, or the node was not ready for it. */
  write<T>(write: () => Promise<T>): Promise<T> {
    return this.#repeat(write, isNotReady, () => undefined);
  }

  /** Waits for a local condition, which `findObstacle` describes while it does not hold. */
  async until(findObstacle: () => string | undefined): Promise<void> {
    await this.#repeat(async () => undefined, isNotReady, findObstacle);
  }

  async #repeat<T>(
    attempt: () => Promise<T>,
    isRepeatable: (error: CliError) => boolean,
    findObstacle: (result: T) => string | undefined,
  ): Promise<T> {
    for (;;)
      try {
        const result = await attempt();
        const obstacle = findObstacle(result);
        if (obstacle === undefined || !(await this.#pause(obstacle))) return result;
      } catch (error) {
        if (!(error instanceof CliError && isRepeatable(error))) throw error;
        // The node's reason follows the request and the status.
        if (!(await this.#pause(error.message.split('\n* ').at(-1) ?? ''))) throw error;
      }
  }

  /** Reports a new reason, and sleeps until the next attempt. Returns false if the deadline has passed. */
  async #pause(reason: string): Promise<boolean> {
    if (this.#duration === undefined) return false;
    const leftMs = this.#deadlineMs - performance.now();
    const line = leftMs > 0 ? `Waiting: ${reason}...\n` : `Timed out after ${this.#duration}: ${reason}\n`;
    if (line !== this.#reported) this.#terminal.printError(replaceControlCharacters(line));
    this.#reported = line;
    if (leftMs > 0) await sleep(Math.min(pollIntervalMs, leftMs));
    return leftMs > 0;
  }
}

/** @param condition - Completes the help text after "until". */
export function createWaitOption(condition: string): Option {
  return new Option('--wait <duration>', `wait at most this long, such as 2m, until ${condition}`);
}

/** @throws {CliError} If the option's value is not a duration. */
export function parseWaitMs(text: string | undefined): number {
  const seconds = tryParseDuration(text ?? 0) ?? -1;
  if (seconds < 0) throw createLocalError('--wait must be a duration, such as 60s');
  return 1_000 * seconds;
}

/** Reports whether a read may succeed later: the node may be restarting, or without a leader for a moment. */
export function isUnavailable(error: CliError): boolean {
  return isNotReady(error) || (error.exitCode === remoteErrorExitCode && (error.status ?? 500) >= 500);
}

/** A TLS error counts, because a node has a temporary certificate until it joins a cluster. */
function isNotReady(error: CliError): boolean {
  return error instanceof CliConnectionError || [...transientErrorCodes].some((code) => code === error.code);
}

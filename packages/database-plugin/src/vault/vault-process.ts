import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { status } from '@grpc/grpc-js';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { LockstepError } from '@lockstep/contract/errors';
import { redact } from '@lockstep/contract/redact';
import { callsAtOnceMax, endHeardMs, giveUpMs, startDeadlineMs } from '../limits.ts';
import { copyPinned } from '../pinned-file.ts';
import { unavailable, within } from '../within.ts';
import { CallFailed, Calls } from './calls.ts';
import { type Handshake, handshakeEnvironment, readHandshake } from './handshake.ts';
import { health, type Method, multiplexingSupport, shutdown } from './messages.ts';
import { makeCertificate } from './own-certificate.ts';
import { OutputMeter, Program } from './program.ts';

/** One running process of a Vault plugin. */
export class VaultProcess {
  /** Whether the process can serve several database connections. */
  readonly isMultiplexed: boolean;
  readonly #name: string;
  readonly #program: Program;
  readonly #calls: Calls;
  #underWay = 0;
  #isEnding = false;

  constructor(
    name: string,
    parts: { readonly program: Program; readonly calls: Calls; readonly isMultiplexed: boolean },
  ) {
    this.#name = name;
    this.#program = parts.program;
    this.#calls = parts.calls;
    this.isMultiplexed = parts.isMultiplexed;
  }

  /** Resolves with a description of how the process exited. */
  get ended(): Promise<string> {
    return this.#program.ended;
  }

  /** Whether `stop` was called, in which case an exit is not a crash. */
  get isEnding(): boolean {
    return this.#isEnding;
  }

  /**
   * Calls the plugin. Rejects with `PluginCallError` if it returns an error, or `unavailable` if it does not respond.
   */
  async ask<Q, R>(
    method: Method<Q, R>,
    asked: Q,
    { signal, instance }: { readonly signal: AbortSignal; readonly instance: string | undefined },
  ): Promise<R> {
    if (this.#underWay >= callsAtOnceMax) throw unavailable(this.#name, `already has ${callsAtOnceMax} calls in flight`);
    this.#underWay += 1;
    try {
      return await within(signal, this.#name, this.#unlessEnded(this.#calls.ask(method, asked, { signal, instance })));
    } catch (error) {
      if (signal.aborted) void this.#endIfStuck();
      throw error;
    } finally {
      this.#underWay -= 1;
    }
  }

  async end(): Promise<void> {
    this.#isEnding = true;
    // Request a graceful shutdown, then kill the process regardless of the result.
    await this.#calls.ask(shutdown, {}, { signal: AbortSignal.timeout(giveUpMs) }).catch(() => undefined);
    this.#program.kill();
    await this.ended;
  }

  async #unlessEnded<T>(answer: Promise<T>): Promise<T> {
    try {
      return await answer;
    } catch (error) {
      // The connection error arrives first, but the exit status is more informative, so wait briefly for it.
      if (!(error instanceof CallFailed) || error.status !== status.UNAVAILABLE) throw error;
      const how = await Promise.race([this.ended, pause(endHeardMs)]);
      throw unavailable(this.#name, how ?? `can't be reached: ${error.message}`);
    }
  }

  /** Kills the process if it fails a health check. */
  async #endIfStuck(): Promise<void> {
    try {
      await this.#calls.ask(health, { name: 'plugin' }, { signal: AbortSignal.timeout(giveUpMs) });
    } catch {
      this.#program.kill();
    }
  }
}

async function pause(ms: number): Promise<undefined> {
  await new Promise<void>((resolve) => {
    setTimeout(resolve, ms).unref();
  });
}

/**
 * Verifies the executable's hash, starts it and completes the handshake. Rejects if a step fails or `signal` aborts.
 */
export async function startVaultProcess(file: PluginFile, signal: AbortSignal): Promise<VaultProcess> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-plugin-'));
  const removed = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    const path = join(folder, basename(file.path));
    await copyPinned(file, path);
    const own = await makeCertificate();
    const given = Object.fromEntries((file.env ?? []).map((setting) => splitSetting(setting)));
    const env = { ...given, ...handshakeEnvironment({ certificatePem: own.certificate, folder }) };
    const program = new Program({ path, args: file.args ?? [], env, folder });
    const kill = (): void => program.kill();
    if (signal.aborted) kill();
    signal.addEventListener('abort', kill, { once: true });
    void program.ended.then(async () => {
      signal.removeEventListener('abort', kill);
      await removed();
    });
    const refused = (error: unknown): LockstepError => {
      program.kill();
      const why = error instanceof Error ? error.message : String(error);
      return new LockstepError('unavailable', redact(`the plugin "${file.name}" ${why}`, Object.values(given)), {
        cause: error,
      });
    };
    try {
      const handshake = await shakeHands(program, folder);
      // The running process no longer needs the copy of its executable.
      await rm(path, { force: true });
      const calls = new Calls(handshake, own);
      void program.ended.then(() => calls.close());
      hearOutput(program, calls);
      const isMultiplexed = handshake.version > 5 && (await asksMultiplexing(calls));
      return new VaultProcess(file.name, { program, calls, isMultiplexed });
    } catch (error) {
      throw refused(error);
    }
  } catch (error) {
    await removed();
    throw error;
  }
}

async function shakeHands(program: Program, folder: string): Promise<Handshake> {
  const late = pause(startDeadlineMs);
  const line = await Promise.race([program.firstLine, late]);
  if (line === undefined) throw new Error(`did not complete the handshake within ${startDeadlineMs / 1_000} s`);
  return readHandshake(line, folder);
}

function hearOutput(program: Program, calls: Calls): void {
  const meter = new OutputMeter(() => program.kill());
  calls.hearOutput((length) => meter.count(length));
  void program.ended.then(() => meter.stop());
}

async function asksMultiplexing(calls: Calls): Promise<boolean> {
  try {
    const signal = AbortSignal.timeout(startDeadlineMs);
    return (await calls.ask(multiplexingSupport, {}, { signal })).isSupported;
  } catch (error) {
    if (error instanceof CallFailed && error.status === status.UNIMPLEMENTED) return false;
    throw error;
  }
}

function splitSetting(setting: string): readonly [string, string] {
  const at = setting.indexOf('=');
  return [setting.slice(0, at), setting.slice(at + 1)];
}

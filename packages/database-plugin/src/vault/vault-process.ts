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

/** One life of a plugin that speaks Vault's protocol. */
export class VaultProcess {
  /** Whether it serves many connections at once. */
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

  /** Resolves with how it has ended. */
  get ended(): Promise<string> {
    return this.#program.ended;
  }

  /** It was told to end. */
  get isEnding(): boolean {
    return this.#isEnding;
  }

  /** Rejects with CallFailed where the plugin says no, and with `unavailable` where it says nothing. */
  async ask<Q, R>(
    method: Method<Q, R>,
    asked: Q,
    { signal, instance }: { readonly signal: AbortSignal; readonly instance: string | undefined },
  ): Promise<R> {
    if (this.#underWay >= callsAtOnceMax) throw unavailable(this.#name, `has ${callsAtOnceMax} calls under way`);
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
    // It may have something to finish; whoever can't be asked is ended all the same.
    await this.#calls.ask(shutdown, {}, { signal: AbortSignal.timeout(giveUpMs) }).catch(() => undefined);
    this.#program.kill();
    await this.ended;
  }

  async #unlessEnded<T>(answer: Promise<T>): Promise<T> {
    try {
      return await answer;
    } catch (error) {
      // The broken connection is heard of first, and how it ended says more.
      if (!(error instanceof CallFailed) || error.status !== status.UNAVAILABLE) throw error;
      const how = await Promise.race([this.ended, pause(endHeardMs)]);
      throw unavailable(this.#name, how ?? `can't be reached: ${error.message}`);
    }
  }

  /** A plugin that doesn't even say that it is well answers nobody any more. */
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

/** Starts what the file holds now, if that is what is pinned. Rejects with why there is no plugin, and soon after `signal` aborts. */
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
      // The program runs, and needs its file no more.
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
  if (line === undefined) throw new Error(`did not say in ${startDeadlineMs / 1_000} s where it listens`);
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

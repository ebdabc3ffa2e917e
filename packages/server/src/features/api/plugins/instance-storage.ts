import { setTimeout } from 'node:timers/promises';
import { readCounter } from '@lockstep/contract/counter';
import { LockstepError } from '@lockstep/contract/errors';
import { type MountId, TimeMs } from '@lockstep/contract/ids';
import type { ReadableState } from '@lockstep/contract/state';
import type { BackendStorage } from '@lockstep/plugin-host/backend';
import {
  type MountOwner,
  mountOwnerCodec,
  type PluginFact,
  pluginFacts,
} from '../../../apply/plugins/facts.generated.ts';
import { entryPrefix, ownerKey, storedBytesKey } from '../../../apply/plugins/records.ts';
import { encodeTransaction, type TransactionExpectation } from '../../../apply/transaction.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { expectWithinQuotas } from '../../../request/quotas/namespace-quotas.ts';
import { requireKeyReplicated, requireStandby } from '../../../request/standby/await-standby.ts';
import { findPluginMount } from './plugin-mount.ts';
import { WalHold } from './wal-hold.ts';

/** Maximum size of one mount's entries. The root namespace has no storage quota, so this bounds a plugin's flood. */
const storedBytesPerMountMax = 256 * 1024 * 1024;
/**
 * Rate at which one instance may write, so that it cannot crowd other writes out of the log. It may burst for a second.
 */
const writtenBytesPerSecondMax = 4 * 1024 * 1024;
/** Size that a write counts for at least, which limits an instance to 1,024 writes a second. */
const chargedBytesPerWriteMin = 4_096;
/** Number of keys per range read of a list. Other requests run between reads. */
const keysPerListRead = 1_000;

type StorageRuntime = LogWriter & { readonly estimateNowMs: (wallMs: number) => number };

/**
 * The storage of one instance. Each write is a transaction that expects the instance's claim of the mount, so no write
 * of this instance is applied after another has claimed it.
 */
export class InstanceStorage implements BackendStorage {
  readonly wal: WalHold = new WalHold((key) => this.#delete(key));
  readonly #runtime: StorageRuntime;
  readonly #mount: MountId;
  readonly #claim: TransactionExpectation;
  readonly #restoredIndex: number;
  #isInDoubt = false;
  /** The monotonic time until which the writes so far use up the write rate. */
  #busyUntilMs = 0;

  private constructor(runtime: StorageRuntime, mount: MountId, version: number, restoredIndex: number) {
    this.#runtime = runtime;
    this.#mount = mount;
    this.#claim = { kind: 'unchanged', mount, key: ownerKey, version };
    this.#restoredIndex = restoredIndex;
  }

  /** Makes `owner` the only writer of a mount. Afterwards, the local state has every write of earlier owners. */
  static async claim(runtime: StorageRuntime, mount: MountId, owner: MountOwner): Promise<InstanceStorage> {
    const { factVersion, restoredIndex } = runtime;
    const fact = pluginFacts.encode({ type: 'mountClaimed', ...owner });
    const state = runtime.state(mount);
    // Two claims in one log entry would have the same version, so each expects the previous one.
    const expects = [{ kind: 'unchanged', mount, key: ownerKey, version: state.version(ownerKey) } as const];
    await runtime.recordFacts(
      { facts: [{ mount, factVersion, fact }], expects },
      performance.now() + requestDeadlineMs,
    );
    const stored = mountOwnerCodec.decode(runtime.state(mount).get(ownerKey) ?? new Uint8Array());
    if (stored.node !== owner.node || stored.term !== owner.term) throw createDeposedError();
    return new InstanceStorage(runtime, mount, runtime.state(mount).version(ownerKey), restoredIndex);
  }

  /**
   * False once the mount has another owner, or a write had an unknown outcome. The plugin's caches may then be wrong.
   */
  get isCurrent(): boolean {
    const runtime = this.#runtime;
    return (
      !this.#isInDoubt &&
      runtime.restoredIndex === this.#restoredIndex &&
      runtime.areExpectationsMet([this.#claim], TimeMs(0))
    );
  }

  readonly get = async (key: string): Promise<Uint8Array | undefined> =>
    this.wal.isHeld(key) ? undefined : this.#readState().get(entryPrefix + key);

  readonly put = async (key: string, value: Uint8Array): Promise<void> => {
    const runtime = this.#runtime;
    await this.wal.cancel(key);
    await this.#pace(value.length);
    const mount = findPluginMount(runtime, this.#mount);
    if (mount === undefined) throw createDeposedError();
    const state = this.#readState();
    const isGrowing = value.length > (state.get(entryPrefix + key)?.length ?? -1);
    if (isGrowing && readCounter(state.get(storedBytesKey)) + value.length > storedBytesPerMountMax)
      throw new LockstepError('too-large', `a plugin may store at most ${storedBytesPerMountMax} bytes in one mount`);
    // Any entry may be a password that the plugin is about to set in another system.
    const waitsForStandby = !mount.plugin.isStandbyWaived;
    if (waitsForStandby) await requireStandby(runtime, runtime.estimateNowMs(0)).catch(addWaiverHint);
    await this.record({ type: 'entryStored', key, value }, expectWithinQuotas(mount.scope));
    if (waitsForStandby) await requireKeyReplicated(runtime, runtime.estimateNowMs(0));
  };

  readonly delete = async (key: string): Promise<void> => {
    if (this.#readState().get(entryPrefix + key) === undefined || this.wal.hold(key)) return;
    await this.#pace(0);
    await this.#delete(key);
  };

  readonly list: BackendStorage['list'] = async (prefix, { after, limit }) => {
    const names: string[] = [];
    const start = entryPrefix + prefix;
    for (let from = start + after; names.length < limit;) {
      const keys = await this.#readState().keys({ prefix: start, from, limit: keysPerListRead });
      for (const key of keys) {
        const name = cutAfterSlash(key.slice(start.length));
        const isAfter = after === '' || Buffer.compare(Buffer.from(name), Buffer.from(after)) > 0;
        if (isAfter && name !== names.at(-1) && !this.wal.isHeld(key.slice(entryPrefix.length))) names.push(name);
      }
      const last = keys[keysPerListRead - 1]?.slice(start.length);
      if (last === undefined) break;
      // Skip the rest of a folder that is listed. The character `0` follows the slash.
      const folder = cutAfterSlash(last);
      from = start + (folder.endsWith('/') && folder === names.at(-1) ? `${folder.slice(0, -1)}0` : `${last}\0`);
    }
    return names.slice(0, limit);
  };

  /** Records a fact of the mount, if the instance still owns it. */
  async record(fact: PluginFact, quotas: readonly TransactionExpectation[] = []): Promise<void> {
    if (!this.isCurrent) throw createDeposedError();
    const transaction = encodeTransaction({
      facts: [{ mount: this.#mount, factVersion: this.#runtime.factVersion, fact: pluginFacts.encode(fact) }],
      expects: [this.#claim, ...quotas],
      idempotency: undefined,
      restoredIndex: this.#restoredIndex,
    });
    const isEntry = fact.type === 'entryStored';
    const outcome = await this.#runtime.record(transaction, performance.now() + requestDeadlineMs, {
      allowedWhenDiskFull: !isEntry,
      // An entry may be the only copy of a new password, so it must not time out behind other writes.
      // `#pace` bounds the work.
      skipsProposalWindow: isEntry,
    });
    if (outcome.kind === 'applied') return;
    if (outcome.kind === 'conflict' && outcome.expect.kind === 'quota-exceeded')
      throw new LockstepError('rate-limited', outcome.expect.message);
    if (outcome.kind !== 'unknown') throw createDeposedError();
    // The write may still be applied, after a later one. Only a new claim rules that out.
    this.#isInDoubt = true;
    throw new LockstepError('outcome-unknown', `the outcome of a storage write is unknown: ${outcome.reason}`);
  }

  #delete(key: string): Promise<void> {
    return this.record({ type: 'entriesDeleted', keys: [key] });
  }

  #readState(): ReadableState {
    if (!this.isCurrent) throw createDeposedError();
    return this.#runtime.state(this.#mount);
  }

  async #pace(bytes: number): Promise<void> {
    const nowMs = performance.now();
    const costMs = (Math.max(bytes, chargedBytesPerWriteMin) * 1_000) / writtenBytesPerSecondMax;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs - 1_000) + costMs;
    if (this.#busyUntilMs > nowMs) await setTimeout(this.#busyUntilMs - nowMs);
  }
}

function cutAfterSlash(key: string): string {
  return key.includes('/') ? key.slice(0, key.indexOf('/') + 1) : key;
}

function addWaiverHint(error: unknown): never {
  if (!(error instanceof LockstepError)) throw error;
  const message = `${error.message}; or, if this plugin stores no password, tune its mount with plugin_waits_for_standby=false`;
  throw new LockstepError(error.code, message, { cause: error });
}

function createDeposedError(): LockstepError {
  return new LockstepError('unavailable', 'this instance of the plugin no longer owns its mount');
}

import type { Call, EncodedDecision, Expectation, Operation } from '@lockstep/contract/engine';
import type { ParentFact } from '@lockstep/contract/delegation';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import { LogIndex, type MountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { readCounter } from '@lockstep/contract/counter';
import { expectBelow, ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { generateUuid } from '@lockstep/contract/uuid';
import { mountsKey } from '@lockstep/engine-system/keys';
import { buildEventFacts } from '../apply/event-facts.ts';
import type { Runtime } from './runtime.ts';
import type { ResolvedMount } from './resolution.ts';
import { resolveMount } from './resolve-mount.ts';
import { getCallScope, type Scope } from './scope.ts';

interface Change {
  readonly operation: Operation;
  readonly path: string;
  readonly data: JsonObject;
  readonly mount: ResolvedMount;
  readonly reply: JsonObject;
}

/**
 * Runs the handlers of other routes as part of one request, and collects their facts for that request's transaction.
 *
 * No policy applies, so the caller must authorize each change. The handlers see the request's caller, and its decision
 * depends on every key that they read. A handler reads the keys that earlier ones have written, but does not list them.
 */
export class NestedRequests {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly scope: Scope;
  /** Warnings for the reply of the enclosing request. */
  readonly warnings: string[] = [];
  readonly #facts: ParentFact[] = [];
  readonly #changes: Change[] = [];
  readonly #written = new Map<MountId, Map<string, Uint8Array | undefined>>();

  constructor(runtime: Runtime, call: Call) {
    this.runtime = runtime;
    this.call = call;
    this.scope = getCallScope(call);
    // The paths must still lead to the same mounts at the commit.
    runtime.state(this.scope.mounts.system).version(mountsKey);
  }

  /** The paths that were written or deleted so far. */
  get changedPaths(): readonly string[] {
    return this.#changes.map(({ path }) => path);
  }

  /** Returns the data at an API path, or undefined if the object or its mount does not exist. */
  async read(path: string): Promise<JsonObject | undefined> {
    try {
      return (await this.#run('read', path, {})).reply;
    } catch (error) {
      if (error instanceof LockstepError && error.code === 'not-found') return undefined;
      throw error;
    }
  }

  /** Returns the reply's data. The route must neither issue a lease or token, nor change an external system. */
  write(path: string, data: JsonObject): Promise<JsonObject> {
    return this.#change('write', path, data);
  }

  async delete(path: string): Promise<void> {
    await this.#change('delete', path, {});
  }

  /** Adds a fact that no handler returned. */
  record(mount: MountId, fact: Uint8Array): void {
    this.#facts.push({ mount, factVersion: this.call.factVersion, fact });
  }

  /**
   * Audits the changes, and returns the facts for `Decision.parentFacts`. Call it once, when nothing can refuse the request
   * any more. The lines precede the commit, so that no recorded fact lacks one. Their `x-correlation-id` is the request's ID.
   */
  async finish(): Promise<readonly ParentFact[]> {
    const { caller: { accessor = '', displayName = '', policies = [], entityId = '' } = {}, from, random } = this.call;
    const audit = async ({ mount, reply, ...request }: Change): Promise<void> => {
      const lines = this.runtime.audit.begin({
        ...request,
        scope: this.scope,
        token: undefined,
        remoteAddress: from?.address ?? '',
        transport: 'autopilot',
        requestId: generateUuid(random),
        headerValues: (name) => (name === 'x-correlation-id' && from?.requestId !== undefined ? [from.requestId] : []),
      });
      await lines.request({ caller: { accessor, displayName, policies, entityId }, mount });
      await lines.response({ data: reply });
    };
    await Promise.all(this.#changes.map(audit));
    return this.#facts;
  }

  async #change(operation: Operation, path: string, data: JsonObject): Promise<JsonObject> {
    const { mount, decision, reply } = await this.#run(operation, path, data);
    const { facts = [], expects = [], events, effect, lease, login, builtIn, refusal } = decision;
    assert((effect ?? lease ?? login ?? builtIn ?? refusal) === undefined, 'a nested request must only record facts');
    const { view, engine } = mount;
    const { now: timeMs, factVersion } = this.call;
    for (const expect of expects) this.#track(view.id, expect);
    const state = this.#getWritableState(view.id);
    for (const fact of facts) {
      this.record(view.id, fact);
      engine.apply(state, fact, { index: LogIndex(0), timeMs, factVersion });
    }
    this.#facts.push(...buildEventFacts(view, events, factVersion));
    this.#changes.push({ operation, path, data, mount, reply });
    return reply;
  }

  async #run(
    operation: Operation,
    path: string,
    data: JsonObject,
  ): Promise<{ readonly mount: ResolvedMount; readonly decision: EncodedDecision; readonly reply: JsonObject }> {
    const mount = resolveMount(this.runtime, this.scope, operation, path);
    const found = mount?.routes.find(operation, mount.relativePath);
    if (mount === undefined || found?.kind !== 'found')
      throw new LockstepError('not-found', `no mount serves the path "${path}"`);
    const { route, parameters } = found.match;
    const { now, signal, from, caller } = this.call;
    const call = this.runtime.createInternalCall(mount.view, now, signal, from);
    const state = this.#getReadableState(mount.view.id);
    const { values } = parseFields(route.fields, data, parameters);
    const decision = await route.handle({ ...call, state, caller }, values as never);
    assert(typeof decision.reply !== 'function', 'the reply of a nested request must not depend on apply');
    return { mount, decision, reply: decision.reply.data ?? {} };
  }

  /** Adds a stated expectation to the read set, from which the transaction takes its own. */
  #track(mount: MountId, expect: Expectation): void {
    const [stored, { key }] = [this.runtime.state(mount), expect];
    if (expect.kind !== 'below') return void stored.version(key);
    // Each earlier change of this mount may have raised the counter. Near the limit, the counter must not rise at all.
    const limit = expect.limit - this.#changes.filter((change) => change.mount.view.id === mount).length;
    expectBelow(stored, key, Math.min(expect.limit, Math.max(limit, readCounter(stored.get(key)) + 1)));
  }

  #getReadableState(mount: MountId): ReadableState {
    const [state, written] = [this.runtime.state(mount), this.#written.get(mount)];
    if (written === undefined) return state;
    const version = (key: string): number => {
      const stored = state.version(key);
      if (!written.has(key)) return stored;
      return written.get(key) === undefined ? 0 : stored + 1;
    };
    return {
      get: (key) => (version(key) === 0 ? undefined : (written.get(key) ?? state.get(key))),
      version,
      rewoundMs: (key) => (written.has(key) ? 0 : state.rewoundMs(key)),
      keys: state.keys,
    };
  }

  #getWritableState(mount: MountId): WritableState {
    const state = ignoreConflicts(this.runtime.state(mount), 'the facts are applied again at the commit');
    const written = this.#written.get(mount) ?? new Map<string, Uint8Array | undefined>();
    this.#written.set(mount, written);
    return {
      get: (key) => (written.has(key) ? written.get(key) : state.get(key)),
      rewoundMs: (key) => (written.has(key) ? 0 : state.rewoundMs(key)),
      put: (key, value) => void written.set(key, value),
      delete: (key) => void written.set(key, undefined),
      wake: () => undefined,
      setCondition: () => undefined,
    };
  }
}

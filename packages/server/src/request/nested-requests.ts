// The only way to call a route's handler from another handler. The client's identity, links, address, signal and
// deadline carry over. With the server's authority no policy applies, so the feature must authorize what it reveals or
// changes.
import type { Call, EncodedDecision, Expectation, LoginGrant, Operation, EngineRoute } from '@lockstep/contract/engine';
import type { ParentFact } from '@lockstep/contract/delegation';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import { LogIndex, type MountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { readCounter } from '@lockstep/contract/counter';
import { expectBelow } from '@lockstep/contract/read-set';
import { generateUuid } from '@lockstep/contract/uuid';
import { withoutWorkBudget } from '@lockstep/contract/work-budget';
import { mountsKey } from '@lockstep/engine-system/keys';
import { buildEventFacts } from '../apply/event-facts.ts';
import type { Runtime } from './runtime/runtime.ts';
import type { Principal } from './authorize/authenticate.ts';
import { admitRequest } from './steps/admission/admit-request.ts';
import type { Resolution, ResolvedMount } from './resolution.ts';
import { resolveMount } from './routing/resolve-mount.ts';
import { getCallScope, type Scope, type ScopedRequest } from './scope.ts';
import { StateOverlay } from '@lockstep/contract/state-overlay';
import type { AdmittedRequest } from './admitted-request.ts';
import type { ApiRequest, ApiResponse } from './api-request.ts';
import { handleRequest } from './handle-request.ts';
import type { EngineRunner } from './runtime-interfaces.ts';
import { requireUnsuspended } from '@lockstep/auth/roles/restore-bindings';

/** A route of a mount, with the parameters from its path. */
interface NestedTarget {
  readonly mount: ResolvedMount;
  readonly route: EngineRoute;
  readonly parameters: { readonly [name: string]: string };
}

type NestedRequest = NestedTarget & { readonly data?: JsonObject; readonly overlay?: StateOverlay };

/** The call of a client's request, or a background job, which has no client and may only read. */
export type Requester = Call | { readonly job: Pick<Call, 'now' | 'signal'> };

/** Finds the route that serves an API path of a namespace. */
export function findTarget(
  runtime: EngineRunner,
  scope: Scope,
  operation: Operation,
  path: string,
): NestedTarget | undefined {
  const mount = resolveMount(runtime, scope, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  return mount === undefined || found?.kind !== 'found' ? undefined : { mount, ...found.match };
}

/** Returns a route that passes its decision through `complete`. Both receive the client's own call. */
export function extendRoute(
  route: EngineRoute,
  complete: (call: Call, decision: EncodedDecision) => Promise<EncodedDecision>,
): EngineRoute {
  return { ...route, handle: async (call, fields) => await complete(call, await route.handle(call, fields)) };
}

/** Runs a read or list route without an ACL check. Returns undefined if the object does not exist. */
export async function readAsServer(
  runtime: EngineRunner,
  requester: Requester,
  request: NestedRequest,
): Promise<JsonObject | undefined> {
  try {
    const { reply } = await runHandler(runtime, requester, request);
    return typeof reply === 'function' ? undefined : reply.data;
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'not-found') return undefined;
    throw error;
  }
}

/** Like `readAsServer`, for a route whose response has no envelope. A missing object is an error. */
export async function readRawAsServer(
  runtime: EngineRunner,
  requester: Requester,
  request: NestedRequest,
): Promise<Uint8Array | undefined> {
  const { reply } = await runHandler(runtime, requester, request);
  return typeof reply === 'function' ? undefined : reply.raw?.body;
}

/**
 * Runs a request through the whole pipeline, from the client's address. It commits by itself, whatever the outcome of
 * the client's request, and again if that request's handler is repeated. Call it within `Runtime.withoutTracking`.
 */
export function sendAsClient(runtime: Runtime, client: Call, request: ApiRequest): Promise<ApiResponse> {
  return withoutWorkBudget(() =>
    handleRequest(runtime, { ...request, ...describeOrigin(client), signal: client.signal }),
  );
}

/**
 * Applies the pipeline's checks of the token, the policies and the fields to a request that a handler makes for its
 * client. It runs no handler, charges no quota and writes no audit line.
 *
 * @param principal - The result of an implied login, for a request without a token.
 * @throws {LockstepError} The error with which the pipeline would refuse the request.
 */
export function admitNestedRequest(
  runtime: Runtime,
  { request, resolution }: { readonly request: ScopedRequest; readonly resolution: Resolution },
  { now, deadline }: Pick<Call, 'now' | 'deadline'>,
  principal?: Principal,
): AdmittedRequest {
  return admitRequest(runtime, request, resolution, { now, deadline, principal });
}

/** Returns a write request in the client's namespace and from its address, without a token. */
export function buildNestedWrite(call: Call, path: string, data: JsonObject): ScopedRequest {
  const { from, signal } = call;
  const scope = getCallScope(call);
  return {
    operation: 'write',
    path,
    data,
    token: undefined,
    scope,
    namespace: scope.path,
    remoteAddress: from?.address ?? '',
    transport: from?.transport ?? 'http',
    requestId: from?.requestId ?? '',
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
    signal,
  };
}

/** Returns a read request with the client's token and from its address. */
export function buildNestedRead(call: Call, scope: Scope, path: string, data: JsonObject): ScopedRequest {
  const request = buildNestedWrite(call, path, data);
  return { ...request, operation: 'read', token: call.presentedToken, scope, namespace: scope.path };
}

/** Writes both audit lines of a read that has passed {@link admitNestedRequest}. The response line has no data. */
export async function auditNestedRead(
  { audit }: Runtime,
  client: Call,
  request: ScopedRequest,
  mount: ResolvedMount,
): Promise<void> {
  const audited = { ...request, ...describeOrigin(client) };
  audit.copyCaller(request, audited, false);
  const lines = audit.begin(audited, { mount });
  await lines.writeRequest();
  await lines.writeResponse({});
}

/**
 * Returns the call for a read whose admission several clients share. It has the client's address and time, but no
 * caller, so the route's result must not depend on one.
 */
export function createCallerlessCall(runtime: EngineRunner, client: Call, view: ResolvedMount['view']): Call {
  return runtime.createInternalCall(view, client.now, client.signal, client.from);
}

/**
 * Runs a read that has passed admission, and whose route has `revalidate`.
 * The feature must audit it, and record its use.
 */
export async function readAdmitted({
  route,
  call,
  fields,
}: Pick<AdmittedRequest, 'route' | 'call' | 'fields'>): Promise<{
  readonly data: JsonObject | undefined;
  readonly revision: EncodedDecision['revision'];
}> {
  const { reply, revision } = await route.handle(call, fields as never);
  return { data: typeof reply === 'function' ? undefined : reply.data, revision };
}

/**
 * Runs a login that has passed admission, and whose engine has `machineLogin`. Nothing is committed, and the feature
 * must make the checks of `decideImpliedLogin`.
 */
export async function verifyAdmittedLogin({ route, call, fields }: AdmittedRequest): Promise<LoginGrant> {
  let role = '';
  const noteLogin: Call['noteLogin'] = (noted) => {
    role = noted.role ?? role;
    call.noteLogin(noted);
  };
  const { login, facts = [] } = await route.handle({ ...call, noteLogin }, fields as never);
  assert(login !== undefined && facts.length === 0, 'the login of a machine has a grant, and no facts');
  requireUnsuspended(call, role);
  return login;
}

/**
 * Runs a write or delete route without an ACL check, and applies its facts to a step of the overlay. Commits nothing.
 * The route must neither issue a lease or token, nor change an external system.
 *
 * @param pace - Lets the event loop run before each fact. Later reads can then see the writes of other requests.
 */
export async function previewAsServer(
  runtime: EngineRunner,
  client: Call,
  request: NestedRequest & { readonly overlay: StateOverlay; readonly step?: number },
  pace?: () => Promise<void>,
): Promise<EncodedDecision> {
  const decision = await runHandler(runtime, client, request);
  const { view, engine } = request.mount;
  const state = request.overlay.write(view.id, request.step);
  const at = { index: LogIndex(0), timeMs: client.now, factVersion: client.factVersion };
  for (const fact of decision.facts ?? []) {
    await pace?.();
    engine.apply(state, fact, at);
  }
  return decision;
}

export function createRequesterCall(runtime: EngineRunner, requester: Requester, view: ResolvedMount['view']): Call {
  return 'job' in requester
    ? runtime.createInternalCall(view, requester.job.now, requester.job.signal)
    : runtime.createNestedCall(requester, view);
}

async function runHandler(
  runtime: EngineRunner,
  requester: Requester,
  { mount: { view }, route, parameters, data = {}, overlay }: NestedRequest,
): Promise<EncodedDecision> {
  const call = createRequesterCall(runtime, requester, view);
  const { values } = parseFields(route.fields, data, parameters);
  return await route.handle({ ...call, state: overlay?.read(view.id) ?? call.state }, values as never);
}

/** Returns the audited origin of a nested request. Its `x-correlation-id` is the ID of the client's request. */
function describeOrigin({ from, random }: Call): Pick<ApiRequest, 'remoteAddress' | 'requestId' | 'headerValues'> {
  return {
    remoteAddress: from?.address ?? '',
    requestId: generateUuid(random),
    headerValues: (name) => (name === 'x-correlation-id' && from?.requestId !== undefined ? [from.requestId] : []),
  };
}

interface Change {
  readonly operation: Operation;
  readonly path: string;
  readonly data: JsonObject;
  readonly mount: ResolvedMount;
  readonly reply: JsonObject;
}

/**
 * Runs routes with the server's authority, and collects their facts for the transaction of the client's request. Each
 * handler sees the writes of the earlier ones, and the transaction depends on every key that they read.
 */
export class NestedRequests {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly scope: Scope;
  /** Warnings for the reply of the enclosing request. */
  readonly warnings: string[] = [];
  readonly #facts: ParentFact[] = [];
  readonly #changes: Change[] = [];
  readonly #overlay: StateOverlay;

  constructor(runtime: Runtime, call: Call) {
    this.runtime = runtime;
    this.call = call;
    this.#overlay = new StateOverlay(runtime);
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
    const target = findTarget(this.runtime, this.scope, 'read', path);
    return target && (await readAsServer(this.runtime, this.call, { ...target, overlay: this.#overlay }));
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
   * Audits the changes, and returns the facts for `Decision.parentFacts`. Call it once. The response lines follow
   * the commit, and have its outcome.
   */
  async finish(): Promise<readonly ParentFact[]> {
    const { caller: { accessor = '', displayName = '', policies = [], entityId = '' } = {} } = this.call;
    const audit = async ({ mount, reply, ...request }: Change): Promise<void> => {
      const origin = describeOrigin(this.call);
      const lines = this.runtime.audit.begin({
        ...request,
        scope: this.scope,
        token: undefined,
        transport: 'autopilot',
        ...origin,
      });
      await lines.writeRequest({ caller: { accessor, displayName, policies, entityId }, mount });
      await this.runtime.deferredResponses.add({ requestId: origin.requestId, lines, reply: { data: reply } });
    };
    await Promise.all(this.#changes.map(audit));
    return this.#facts;
  }

  async #change(operation: Operation, path: string, data: JsonObject): Promise<JsonObject> {
    const target = findTarget(this.runtime, this.scope, operation, path);
    if (target === undefined) throw new LockstepError('not-found', `no mount serves the path "${path}"`);
    const decision = await previewAsServer(this.runtime, this.call, { ...target, data, overlay: this.#overlay });
    const { facts = [], expects = [], events, effect, lease, login, builtIn, refusal } = decision;
    assert((effect ?? lease ?? login ?? builtIn ?? refusal) === undefined, 'a nested request must only record facts');
    assert(typeof decision.reply !== 'function', 'the reply of a nested request must not depend on apply');
    const { mount } = target;
    const reply = decision.reply.data ?? {};
    for (const expect of expects) this.#track(mount.view.id, expect);
    for (const fact of facts) this.record(mount.view.id, fact);
    this.#facts.push(...buildEventFacts(mount.view, events, this.call.factVersion), ...(decision.parentFacts ?? []));
    this.#changes.push({ operation, path, data, mount, reply });
    return reply;
  }

  /** Adds a stated expectation to the read set, from which the transaction takes its own. */
  #track(mount: MountId, expect: Expectation): void {
    const stored = this.runtime.state(mount);
    const { key } = expect;
    if (expect.kind !== 'below') return void stored.version(key);
    // Each earlier change of this mount may have raised the counter. Near the limit, the counter must not rise at all.
    const limit = expect.limit - this.#changes.filter((change) => change.mount.view.id === mount).length;
    expectBelow(stored, key, Math.min(expect.limit, Math.max(limit, readCounter(stored.get(key)) + 1)));
  }
}

// A request to a plugin takes four steps:
//
// 1. The node that receives the request authenticates it, and checks that the caller may create or update the path. It
//    then asks the plugin which of the two a write is, and checks that one.
// 2. The node audits the request, spends a use of the token, and forwards the request to the leader. The plugin gets
//    the token's accessor and a digest, never the token.
// 3. The leader checks the token again, calls the plugin, and records the lease if there is one.
// 4. The first node checks that the token and lease are still valid, and wraps and audits the response.
//
// A lost answer is an unknown outcome, even for a read, because a read can create a credential. No transaction covers a
// whole request, so an idempotency key is refused.
import type { Call, EncodedDecision, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { mountDefaults } from '@lockstep/engine-system/facts';
import type { MountRecord } from '@lockstep/engine-system/facts.generated';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { PluginOperation } from '@lockstep/plugin-host/backend';
import { requestDeadlineMs } from '../../../limits.ts';
import type { CompletedOutcome, Outcome, RequestContext } from '../../../request/admitted-request.ts';
import type { Attempt } from '../../../request/in-flight-request.ts';
import type { PluginRunner } from '../../../request/runtime-features.ts';
import type { ApiRequest } from '../../../request/api-request.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getLeaseOwner } from '../../../request/credentials/issued-credentials.ts';
import { consumeTokenUse } from '../../../request/credentials/token-uses.ts';
import { revalidateRequest } from '../../../request/credentials/revalidate-request.ts';
import { findWrapTtl, toInstanceRequest, toReply } from './convert-messages.ts';
import { type CallerTerms, type InstanceAnswer, type InstanceCaller, toLockstepError } from './instance-calls.ts';
import { decideFailedLogin, decideLogin, requireNotLockedOut, toLockoutName } from './logins.ts';

/** The plugin's answer to a request on a public path, and the user whom it concerns. */
interface PublicAnswer {
  readonly mountId: string;
  readonly answer: InstanceAnswer;
  readonly name: string | undefined;
}

/** The steps of the request pipeline for a plugin's path. They run on the node that received the request. */
export class PluginRequests {
  readonly #runtime: Runtime;
  readonly #send: InstanceCaller;
  /** A login whose transaction conflicts is decided again, but the plugin must not see it twice. */
  readonly #answers = new WeakMap<ApiRequest, PublicAnswer>();

  constructor(runtime: Runtime, send: InstanceCaller) {
    this.#runtime = runtime;
    this.#send = send;
  }

  /** See `PluginRunner.checkRequest`. */
  readonly checkRequest = async (context: RequestContext): Promise<boolean> => {
    const { request, admitted } = context;
    if (request.idempotencyKey !== undefined) {
      // The client repeats the request without the key, so this one must not spend a use of its token.
      this.#runtime.chargedRequests.add(request);
      const message = 'an idempotency key cannot be honoured by a plugin: leave the key out';
      throw new LockstepError('invalid-input', message, { field: 'idempotency-key' });
    }
    if (request.operation !== 'write' || this.#answers.has(request)) return true;
    const sent = toInstanceRequest(context, 'create', this.#readMount(context));
    const answer = await this.#send(
      { kind: 'check-existence', mount: admitted.mount.view.id, request: sent },
      context.deadline,
    );
    if (answer.kind === 'error' && answer.reason !== 'unsupported') throw toLockstepError(answer);
    return answer.kind !== 'absent';
  };

  readonly serve: PluginRunner['serve'] = (attempt, commitLogin) =>
    attempt.admitted.route.isPublic ? this.#servePublic(attempt, commitLogin) : this.#serveAuthorized(attempt);

  async #serveAuthorized(context: Attempt): Promise<Outcome> {
    const runtime = this.#runtime;
    const { request, admitted, deadline } = context;
    // The use is spent first, because nothing can undo the plugin's work.
    if (admitted.token !== undefined) await consumeTokenUse(runtime, admitted.token, deadline);
    runtime.chargedRequests.add(request);
    const answer = await this.#handle(context, getOperation(context));
    if (answer.kind === 'error') throw toLockstepError(answer);
    if (answer.kind === 'response' && answer.auth !== undefined)
      throw new LockstepError('internal', 'the plugin returned a login on a path that requires a token');
    context.inFlight.progress.advance('partial');
    const leaseId = answer.kind === 'response' ? answer.leaseId : undefined;
    if (leaseId === undefined) return this.#complete(context, answer);
    await runtime.confirmRead(deadline).catch(throwUnknownOutcome);
    const leased = readLease(runtime.state(admitted.scope.mounts.lease), leaseId);
    try {
      await revalidateRequest(runtime, context, leaseId);
      const lease = leased && { id: leaseId, ttlSeconds: leased.ttlSeconds, isRenewable: leased.isRenewable };
      const outcome = this.#complete(context, answer);
      return { ...outcome, reply: { ...outcome.reply, ...(lease && { lease }) }, leased };
    } catch (error) {
      if (leased !== undefined) runtime.revokeInBackground(leased);
      throw error;
    }
  }

  async #servePublic(attempt: Attempt, commitLogin: (login: Attempt) => Promise<Outcome>): Promise<Outcome> {
    const { request, admitted } = attempt;
    const { mountId, answer, name } = this.#answers.get(request) ?? (await this.#askPublic(attempt));
    if (mountId !== admitted.mount.view.id)
      throw new LockstepError('outcome-unknown', 'the mount was replaced during the request');
    const path = admitted.mount.relativePath;
    let decide: (call: Call) => EncodedDecision;
    let committed = attempt;
    if (answer.kind === 'error') {
      if (answer.reason !== 'invalid-credentials' || name === undefined) throw toLockstepError(answer);
      decide = (call) => decideFailedLogin(call, name, answer);
      // The failure counts even if its client has left, or has revoked a token that it sent along.
      const deadline = performance.now() + requestDeadlineMs;
      const detached = { ...request, signal: new AbortController().signal };
      committed = { ...attempt, deadline, request: detached, admitted: { ...admitted, expects: [] } };
    } else if (answer.kind === 'response' && answer.auth !== undefined) {
      if (admitted.engine.class !== 'auth') throw new LockstepError('internal', 'a secret plugin returned a login');
      const login = { name, path, auth: answer.auth };
      const { data, raw: _raw, http: _http, ...reply } = this.#toReply(attempt, answer);
      decide = (call) =>
        decideLogin(call, login, answer.data === undefined || data === undefined ? reply : { ...reply, data });
    } else return this.#complete(attempt, answer);
    // A login inherits the links of the JWTs among its fields, and of the certificate if this attempt has read it.
    const sent = toInstanceRequest(attempt, 'update', this.#readMount(attempt));
    const fields = Object.fromEntries(
      [...Object.values(sent.data), ...Object.values(sent.headers ?? {}).flat()].entries(),
    );
    const route = { ...admitted.route, handle: async (call: Call) => decide(call) };
    const outcome = await commitLogin({
      ...committed,
      admitted: { ...committed.admitted, route, fields },
    });
    if (outcome.kind === 'retry') return outcome;
    return { ...outcome, wrapTtlSeconds: findWrapTtl(answer) };
  }

  async #askPublic(context: RequestContext): Promise<PublicAnswer> {
    const { request, admitted } = context;
    const name = await this.#findLoginName(context);
    requireNotLockedOut(admitted.call, name);
    // Many servers delay a refusal. With a short timeout, a client could make guesses of which only the right one is
    // seen.
    const deadline = name === undefined ? context.deadline : performance.now() + requestDeadlineMs;
    const answer = await this.#handle({ ...context, deadline }, getOperation(context));
    const asked = { mountId: admitted.mount.view.id, name, answer };
    this.#answers.set(request, asked);
    return asked;
  }

  /** Asks the plugin whom a login is for, before it checks the credentials. */
  async #findLoginName(context: RequestContext): Promise<string | undefined> {
    if (context.admitted.mount.view.lockout?.isOff !== false) return undefined;
    const answer = await this.#handle(context, 'alias-lookahead');
    return answer.kind === 'response' ? toLockoutName(answer.auth) : undefined;
  }

  #handle(context: RequestContext, operation: PluginOperation): Promise<InstanceAnswer> {
    const { admitted, deadline } = context;
    const callerTerms = admitted.route.isPublic ? undefined : getCallerTerms(admitted);
    const request = { ...toInstanceRequest(context, operation, this.#readMount(context)), callerTerms };
    return this.#send({ kind: 'handle', mount: admitted.mount.view.id, request }, deadline);
  }

  #toReply(context: RequestContext, answer: InstanceAnswer): Reply {
    return toReply(context.request, answer, this.#readMount(context));
  }

  #complete(context: Attempt, answer: InstanceAnswer): CompletedOutcome {
    if (answer.kind !== 'response' || answer.leaseId === undefined) context.inFlight.progress.advance('applied');
    return { kind: 'completed', reply: this.#toReply(context, answer), wrapTtlSeconds: findWrapTtl(answer) };
  }

  #readMount({ admitted: { scope, mount } }: RequestContext): Pick<MountRecord, 'requestHeaders' | 'responseHeaders'> {
    return readMountTable(this.#runtime.state(scope.mounts.system)).byId.get(mount.view.id) ?? mountDefaults;
  }
}

function getOperation({ request: { operation }, admitted }: RequestContext): PluginOperation {
  if (operation === 'write') return admitted.capability === 'create' ? 'create' : 'update';
  return operation === 'scan' ? 'list' : operation;
}

function throwUnknownOutcome(cause: unknown): never {
  throw new LockstepError('outcome-unknown', 'the credential has a lease, but could not be delivered', { cause });
}

function getCallerTerms(admitted: RequestContext['admitted']): CallerTerms {
  const owner = getLeaseOwner(admitted);
  return {
    owner: { ...owner, batchToken: Buffer.from(owner.batchToken).toString('base64') },
    expects: admitted.expects.filter(({ kind }) => kind === 'token-alive' || kind === 'before'),
    hasSpentUse: (admitted.token?.numUses ?? 0) > 0,
  };
}

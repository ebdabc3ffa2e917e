// Oracles for whether a request must be allowed or denied. They report `wrongly-allowed/CASE` and `wrongly-denied/CASE`.
import type { Interval, Response } from './client.ts';
import { Register } from './register.ts';
import { RequestFailure, requireOk, type World } from './world.ts';

/** The greatest difference between the cluster time and the true time that the oracles accept. */
const clockErrorMsMax = 30_000;

type Send<Data = unknown> = () => Promise<Response<Data>>;
type Moment = Interval & { readonly wallMs: number };

export interface CredentialLimits {
  readonly ttlSeconds: number;
  readonly maxTtlSeconds?: number;
  readonly uses?: number;
  /** True if a concurrent step may revoke the credential without knowing it. */
  readonly mayEndEarly?: boolean;
  /** The credential ends with this one. */
  readonly parent?: CredentialModel | undefined;
}

/** The validity of a credential that only one workload uses: its expiry, uses, revocations and ancestors. */
export class CredentialModel {
  readonly limits: CredentialLimits;
  readonly #world: World;
  readonly #kind: string;
  readonly #requested: Moment;
  readonly #issued: Moment;
  readonly #expiry: Register<{ readonly earliestMs: number; readonly latestMs: number }>;
  readonly #revocations: Interval[] = [];
  #mayBeRevoked: boolean;
  #orphaning: Moment | undefined;
  #attempts = 0;
  #successes = 0;

  /** Requests a credential. @throws {RequestFailure} Unless the request succeeds. */
  static async issue<Data>(
    world: World,
    kind: string,
    limits: CredentialLimits,
    send: Send<Data>,
  ): Promise<Response<Data> & { readonly model: CredentialModel }> {
    const requested = getMoment(world);
    return { ...requireOk(await send(), kind), model: new CredentialModel(world, kind, limits, requested) };
  }

  constructor(world: World, kind: string, limits: CredentialLimits, requested: Moment) {
    [this.#world, this.#kind, this.limits] = [world, kind, limits];
    [this.#requested, this.#issued] = [requested, getMoment(world)];
    this.#mayBeRevoked = limits.mayEndEarly ?? false;
    this.#expiry = new Register(world, {
      earliestMs: this.#getExpiryMs(requested, requested.wallMs, limits.ttlSeconds),
      latestMs: this.#getExpiryMs(this.#issued, this.#issued.wallMs, limits.ttlSeconds),
    });
  }

  /** @param listOutcomes - Lists whether the request may succeed, fail or do either if the credential is valid. */
  async use<Data>(
    send: Send<Data>,
    listOutcomes: (request: Interval) => readonly boolean[] = () => [true],
  ): Promise<Response<Data>> {
    const sent = getMoment(this.#world);
    this.#attempts++;
    const response = await send();
    const [outcomes, { fail }] = [listOutcomes(response), this.#world];
    if (isDenied(response) && !outcomes.includes(false) && this.#isCertainlyValid(response))
      fail(`wrongly-denied/${this.#kind}`, describe(response));
    if (!response.ok) return response;
    // No rollback may return a use.
    const end = ++this.#successes > (this.limits.uses ?? Infinity) ? 'used-up' : this.#findEnd(sent);
    if (end !== undefined || !outcomes.includes(true))
      fail(`wrongly-allowed/${this.#kind}/${end ?? 'forbidden'}`, describe(response));
    return response;
  }

  async renew(ttlSeconds: number, send: Send): Promise<void> {
    const { cluster } = this.#world;
    const expiry = { earliestMs: this.#getExpiryMs(this.#requested, cluster.wallMs, ttlSeconds), latestMs: Infinity };
    const setLatest = (): number => (expiry.latestMs = this.#getExpiryMs(this.#issued, cluster.wallMs, ttlSeconds));
    const sentMs = cluster.wallMs;
    const response = await this.#expiry.write(expiry, () => this.use(send).finally(setLatest));
    if (sentMs + 1_000 * response.auth.lease_duration > expiry.latestMs + clockErrorMsMax)
      this.#world.fail(`wrongly-allowed/${this.#kind}/renewal`, describe(response));
  }

  /** @param pending - The response to a revocation that has just been sent. */
  async revoke(pending: Promise<Response>, { orphansChildren = false } = {}): Promise<void> {
    this.#mayBeRevoked = true;
    if (orphansChildren) this.#orphaning ??= getMoment(this.#world);
    this.#revocations.push(requireOk(await pending));
  }

  #getExpiryMs(created: Moment, fromMs: number, ttlSeconds: number): number {
    return Math.min(fromMs + 1_000 * ttlSeconds, created.wallMs + 1_000 * (this.limits.maxTtlSeconds ?? Infinity));
  }

  /** Returns why the credential was certainly invalid at a moment, if it was. */
  #findEnd(at: Moment): string | undefined {
    const { parent } = this.limits;
    const isInForce = (one: Interval): boolean =>
      one.receivedMs < at.sentMs && this.#world.listRollbacks(one).length === 0;
    if (this.#revocations.some(isInForce)) return 'revoked';
    // A renewal that is sent at this moment cannot justify its own success.
    const expiries = this.#expiry.listPossible({ ...at, receivedMs: at.sentMs - 1e-6 });
    if (expiries.every(({ latestMs }) => latestMs + clockErrorMsMax < at.wallMs)) return 'expired';
    if (parent === undefined) return undefined;
    const orphaning = parent.#orphaning ?? at;
    return parent.#findEnd(orphaning.sentMs < at.sentMs ? orphaning : at) && 'ancestor';
  }

  #isCertainlyValid(request: Interval): boolean {
    const [{ parent, uses = Infinity }, { wallMs }] = [this.limits, this.#world.cluster];
    if (this.#mayBeRevoked || this.#attempts > uses || hasGoneBack(this.#world, this.#requested)) return false;
    if (parent !== undefined && !parent.#isCertainlyValid(request)) return false;
    return this.#expiry.listPossible(request).every(({ earliestMs }) => wallMs + clockErrorMsMax < earliestMs);
  }
}

type Expect = <Data>(name: string, isAllowed: boolean, pending: Promise<Response<Data>>) => Promise<Response<Data>>;

/**
 * Starts a sequence of requests on objects that no other step changes, and returns a function that judges each response.
 * That function ends the step after a rollback, an inconclusive response, or `validSeconds`.
 */
export function startSequence(world: World, validSeconds: number = Infinity): Expect {
  const start = getMoment(world);
  return async (name, isAllowed, pending) => {
    const response = await pending;
    if (!isDenied(response)) requireOk(response, name);
    if (hasGoneBack(world, start) || world.cluster.wallMs + clockErrorMsMax > start.wallMs + 1_000 * validSeconds)
      throw new RequestFailure('the objects may be lost or expired');
    if (response.ok === isAllowed) return response;
    world.fail(`wrongly-${response.ok ? 'allowed' : 'denied'}/${name}`, describe(response));
    throw new RequestFailure(name);
  };
}

/** An OAuth error has a status but no code. */
function isDenied({ code, status }: Response): boolean {
  return code === undefined ? [400, 401, 403].includes(status) : code === 'denied' || code === 'invalid-input';
}

function hasGoneBack({ listRollbacks, rewindsMs }: World, { sentMs }: Moment): boolean {
  return listRollbacks({ sentMs, receivedMs: Infinity }).length > 0 || rewindsMs.some((ms) => ms >= sentMs);
}

function getMoment({ cluster }: World): Moment {
  return { sentMs: performance.now(), receivedMs: performance.now(), wallMs: cluster.wallMs };
}

function describe({ receivedMs, status, body }: Response): string {
  return `at ${(receivedMs / 1_000).toFixed(4)}: ${status} ${body.toString().slice(0, 200)}`;
}

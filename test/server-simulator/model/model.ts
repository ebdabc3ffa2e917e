import type { SeededRandom } from '../../simulator/random.ts';
import type { Interval, RequestOptions, Response } from '../client.ts';
import { rootToken } from '../cluster.ts';
import { loop, sleep } from '../platform/virtual-time.ts';
import type { Write } from '../register.ts';
import { SimulatedDatabase } from '../simulated-database.ts';
import { pickRecent, requireOk, type World } from '../world.ts';
import {
  createView,
  getNow,
  judge,
  listOutcomes,
  mayBeWithheld,
  type Reason,
  type Rules,
  type View,
} from './oracle.ts';
import { type Access, addresses, findDenial } from './permissions.ts';
import { createTenant, type Issued, type Lease, plainTerms, type Tenant, type Token } from './state.ts';
import { addSeconds, compareTtl, type Range, type Use, Validity } from './validity.ts';

/** A request with the rules of its handler. The model adds those for its caller. */
export interface ModelRequest<Data = unknown> extends Access, Rules<Data> {
  /** The model draws one by default. */
  readonly caller?: Token | undefined;
  readonly data?: object;
  readonly options?: RequestOptions;
  /** True if the workload judges the handler's rejections. */
  readonly hasOwnOracle?: boolean;
  /** The effects of a success, from `Register.begin`. */
  readonly writes?: readonly Write[];
  /** Runs after a success, while the registers still lack `writes`. */
  readonly beforeEffects?: (response: Response) => unknown;
}

/** These requests commit several transactions, so an error does not promise that nothing has changed. */
const stepwisePaths = /^sys\/(leases\/revoke|revoke|mounts|auth)/;

/** The credentials of a run, in the root namespace, a child, its child and its sibling. */
export class Model {
  readonly world: World;
  readonly tenants: readonly Tenant[];
  /** It is not among `tokens`, so that no operation revokes it. */
  readonly root: Token;
  readonly tokens: Token[] = [];
  readonly leases: Lease[] = [];
  readonly database: SimulatedDatabase;
  readonly prefixRevocations: { readonly prefix: string; readonly write: Write }[] = [];

  constructor(world: World) {
    const tenant = createTenant(world, '', []);
    const name = world.namespace ?? 'shop';
    // The sibling's name starts with the child's.
    const child = createTenant(world, `${name}/`, [tenant]);
    const sibling = createTenant(world, `${name}s/`, [tenant]);
    const validity = new Validity(world, 'service', { ttlSeconds: Infinity }, getNow(world));
    this.world = world;
    this.tenants = [tenant, child, sibling, createTenant(world, `${name}/dev/`, [tenant, child])];
    this.root = { ...plainTerms, policies: ['root'], token: rootToken, accessor: '', path: '', tenant, validity };
    this.database = new SimulatedDatabase('model', world.secrets);
  }

  /** A probable state. It guides the draws, and judges nothing. */
  get view(): View {
    return createView(getNow(this.world));
  }

  /** Draws mostly a caller that is allowed, sometimes any valid token, and rarely an invalid one or none. */
  drawCaller(random: SeededRandom, access: Access, suits: (token: Token) => boolean = () => true): Token {
    if (random.chance(0.01)) return { ...this.root, token: '' };
    if (random.chance(0.12) && this.tokens.length > 0) return this.drawTarget(random, this.tokens);
    const { view } = this;
    return random.pick([this.root, ...this.tokens.filter((token) => suits(token) && !findDenial(view, token, access))]);
  }

  /** Draws mostly a valid credential, and often a recent one, so that steps collide. */
  drawTarget<Target extends Issued>(random: SeededRandom, all: readonly Target[]): Target {
    const { view } = this;
    const valid = all.filter(({ validity }) => !validity.findEnd(view));
    return valid.length > 0 && random.chance(0.85) ? random.pick(valid) : pickRecent(random, all);
  }

  pickToken(random: SeededRandom, suits: (token: Token) => unknown = () => true): Token {
    return this.drawTarget(random, this.tokens.filter(suits));
  }

  /** Draws mostly `usual` if it is given, and otherwise mostly a namespace that exists. */
  drawTenant(random: SeededRandom, usual?: Tenant): Tenant {
    if (usual !== undefined && random.chance(0.75)) return usual;
    return random.pick(this.tenants.filter(({ isRemoved }) => !this.view.get(isRemoved) || random.chance(0.2)));
  }

  /** Reports whether a revocation by prefix may have run beside the request that issued a credential. */
  racesRevocation({ tenant, path }: Access, { sentMs }: Interval): boolean {
    return this.prefixRevocations.some(
      ({ prefix, write }) => !write.isVoid && write.receivedMs >= sentMs && `${tenant.path}${path}/`.startsWith(prefix),
    );
  }

  /** Sends a request, judges its response under `name`, and records its effects. */
  async send<Data>(name: string, request: ModelRequest<Data>): Promise<Response<Data>> {
    const { random } = loop;
    const { operation = 'write', path, data, options, writes = [] } = request;
    const caller = request.caller ?? this.drawCaller(random, request);
    const remoteAddress =
      request.remoteAddress ??
      (random.chance(caller.cidrBits ? 0.2 : 0.05) ? random.pick(Object.keys(addresses)) : '127.0.0.1');
    const use: Use = {};
    if (caller.uses > 0) caller.validity.uses.add(use);
    // The header and the path each name a part of the namespace.
    const names = request.tenant.path.split('/');
    const namespace = names.splice(0, random.below(names.length)).join('/') || undefined;
    const sent = { namespace, remoteAddress, token: caller.token, ...options };
    const response = await this.world.call<Data>(operation, names.join('/') + path, data, sent);
    const denies = (view: View): Reason => findDenial(view, caller, { ...request, remoteAddress }, use);
    // A request's own effects cannot justify its response.
    for (const write of writes) write.isVoid = true;
    if (!request.hasOwnOracle || response.ok || response.status === 403)
      judge(this.world, name, response, {
        ...request,
        refuses: (view) => denies(view) || (request.refuses?.(view) ?? false),
      });
    if (response.ok) request.beforeEffects?.(response);
    const isCharged = () =>
      response.status === 403 && listOutcomes(response, denies).every((one) => one === 'policy' || one === 'sudo');
    if (caller.uses > 0 && (response.ok || isCharged())) use.response = response;
    const mayHaveEffect = path.includes('renew')
      ? mayBeWithheld(response)
      : response.status !== 403 && stepwisePaths.test(path);
    for (const write of writes) {
      write.isVoid = response.isRefused && !mayHaveEffect;
      if (response.ok) write.receivedMs = response.receivedMs;
    }
    // A request that is sent at the instant of the response would count as concurrent.
    await sleep(0.001);
    return response;
  }

  /** @param predict - Returns the TTL that the renewal must grant, or why it must be refused. */
  async renew(
    name: string,
    { validity }: Issued,
    request: ModelRequest,
    predict: (view: View) => Range | string,
  ): Promise<void> {
    const expiry = { min: -Infinity, max: Infinity };
    const getTtl = (response: Response): number => (response.auth ?? response).lease_duration;
    const response = await this.send(name, {
      ...request,
      writes: [validity.expiry.begin(expiry)],
      refuses: (view) => {
        const ttl = request.refuses?.(view) || validity.findEnd(view) || predict(view);
        return typeof ttl === 'string' ? ttl : view.holds(ttl.max <= 0, ttl.min <= 0) && 'past-max-ttl';
      },
      differs: (view, renewed) => {
        const ttl = predict(view);
        return typeof ttl === 'string' ? ttl : compareTtl(getTtl(renewed), ttl);
      },
    });
    Object.assign(expiry, addSeconds(response, getTtl(requireOk(response))));
  }
}

import { createHash } from 'node:crypto';
import type { Token } from '@lockstep/auth/token/lookup';
import { plainToken } from '@lockstep/auth/token/facts';
import { requireCidr } from '@lockstep/contract/cidr';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { TimeMs } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { OldVault } from '@lockstep/engine-system/forwarding/facts.generated';
import { askVault } from './ask-vault.ts';
import {
  familiarMs,
  lookupLastsMs,
  lookupsUnderWayMax,
  lookupsWaitingMax,
  strangersLookupsMax,
  strangersWaitingMax,
  tokensRememberedMax,
} from './limits.ts';
import { Lines } from './line.ts';
import { oldEntityFrom, type OldToken, textIn, oldTokenPrefix } from '../../request/old-identity.ts';

interface Remembered {
  readonly token: OldToken | undefined;
  readonly atMs: number;
  /** If true, every request repeats the lookup, which consumes one of the token's uses. */
  readonly isCounted: boolean;
}

/** A request for which a token is looked up. */
interface Asked {
  readonly now: TimeMs;
  readonly address: string;
  readonly signal: AbortSignal;
  /** Whether this cluster has a policy of that name. */
  readonly hasPolicy: (name: string) => boolean;
}

/** Maximum assumed lifetime of an old token. It bounds the local leases of a token that never expires. */
const endlessMs = 32 * 86_400_000;

/** Short-lived, in-memory cache of token lookups at the old Vault. */
export class OldTokens {
  readonly #known = new Map<string, Remembered>();
  readonly #asking = new Map<string, Promise<Remembered>>();
  /** Time at which each token was last found valid. */
  readonly #familiar = new Map<string, number>();
  readonly #lines = new Lines({
    known: { underWayMax: lookupsUnderWayMax, waitingMax: lookupsWaitingMax },
    strangers: { underWayMax: strangersLookupsMax, waitingMax: strangersWaitingMax },
  });
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /**
   * Returns the token if it is valid at the old Vault. The result may be a few seconds stale.
   *
   * @throws {LockstepError} `unavailable` if the old Vault does not respond.
   */
  async find(vault: OldVault, presented: Secret, asked: Asked): Promise<Token | undefined> {
    const key = keyOf(presented);
    const known = this.#known.get(key);
    if (known !== undefined && !known.isCounted && this.#nowMs() - known.atMs < lookupLastsMs) return known.token;
    const of = { presented, key };
    if (known?.isCounted === true) return (await this.#lookUp(vault, of, asked)).token;
    // Concurrent requests share one lookup, unless the token has a use limit.
    const others = this.#asking.get(key);
    const told = await (others ?? this.#begin(vault, of, asked));
    return others !== undefined && told.isCounted ? (await this.#lookUp(vault, of, asked)).token : told.token;
  }

  /** Returns true if the token was recently valid, which qualifies it for the limits of authenticated clients. */
  isFamiliar(presented: Secret): boolean {
    return this.#isFamiliar(keyOf(presented));
  }

  /** Records that the old Vault accepted the token on a path that requires authentication. */
  greet(presented: Secret): void {
    this.#remember(this.#familiar, keyOf(presented), this.#nowMs());
  }

  /** Clears cached lookups after a revocation at the old Vault. */
  forget(): void {
    this.#known.clear();
  }

  #isFamiliar(key: string): boolean {
    return this.#nowMs() - (this.#familiar.get(key) ?? Number.NEGATIVE_INFINITY) < familiarMs;
  }

  #begin(vault: OldVault, of: { readonly presented: Secret; readonly key: string }, asked: Asked): Promise<Remembered> {
    // The lookup is shared, so it must not use the first caller's abort signal.
    const signal = AbortSignal.timeout(vault.timeoutSeconds * 1000);
    const told = this.#lookUp(vault, of, { ...asked, signal }).finally(() => this.#asking.delete(of.key));
    this.#asking.set(of.key, told);
    return told;
  }

  async #lookUp(
    vault: OldVault,
    { presented, key }: { readonly presented: Secret; readonly key: string },
    { now, signal, address, hasPolicy }: Asked,
  ): Promise<Remembered> {
    const headers = { 'x-vault-token': presented.reveal().toString() };
    const read = async (path: string) => await dataOf(await askVault(vault, path, { headers }, signal));
    const found = await this.#lines.run(
      { isKnown: this.#isFamiliar(key), address, signal },
      async (): Promise<Remembered> => {
        // Timestamp the result before sending, because a slow response may already be stale.
        const atMs = this.#nowMs();
        const about = await read('auth/token/lookup-self');
        // Policy names are local to a namespace, and this cluster has only the root namespace's policies.
        if (about === undefined || textIn(about, 'namespace_path') !== '')
          return { token: undefined, atMs, isCounted: false };
        const token = tokenFrom(about, key, now);
        for (const name of token.policies) if (!hasPolicy(name)) await requireNoOldPolicy(vault, name, signal);
        const isCounted = Number(about['num_uses'] ?? 0) !== 0;
        const id = textIn(about, 'entity_id');
        if (id === '') return { token, atMs, isCounted };
        // The `default` policy lets a token read its entity. That would spend another use of a counted token.
        const entity = isCounted ? undefined : await read(`identity/entity/id/${encodeURIComponent(id)}`);
        const oldEntity = entity?.['id'] === id ? oldEntityFrom(entity) : 'unreadable';
        return { token: { ...token, oldEntity }, atMs, isCounted };
      },
    );
    this.#known.delete(key);
    // Do not cache a denial: it may depend on the source address.
    if (found.token === undefined) return found;
    this.#remember(this.#known, key, found);
    this.#remember(this.#familiar, key, found.atMs);
    return found;
  }

  #remember<T>(among: Map<string, T>, key: string, value: T): void {
    among.delete(key);
    among.set(key, value);
    const [oldest] = among.keys();
    if (among.size > tokensRememberedMax && oldest !== undefined) among.delete(oldest);
  }
}

/** A policy that was not imported may deny paths that the token's other policies grant. A name that neither server has is harmless. */
async function requireNoOldPolicy(vault: OldVault, name: string, signal: AbortSignal): Promise<void> {
  const headers = { 'x-vault-token': vault.token };
  const response = await askVault(vault, `sys/policies/acl/${encodeURIComponent(name)}`, { headers }, signal);
  requireAvailable(response);
  if (response.status !== 404)
    throw new LockstepError('denied', 'permission denied', {
      hint: `the token's policy "${name}" has not been imported`,
    });
}

/** Clients discard a token that is denied, so a sealed or busy Vault must not look like a denial. */
function requireAvailable({ status }: Response): void {
  if (status === 429 || status > 500)
    throw new LockstepError('unavailable', `token lookup at the old Vault failed with status ${status}`);
}

/** Returns the `data` of a lookup response, or undefined if the lookup was denied. */
export async function dataOf(answer: Response): Promise<{ readonly [name: string]: unknown } | undefined> {
  requireAvailable(answer);
  const body: unknown = answer.status === 200 ? await answer.json().catch(() => undefined) : undefined;
  return isObject(body) && isObject(body['data']) ? body['data'] : undefined;
}

/** Returns the id under which this cluster stores an old token's leases. */
export function oldTokenId(presented: Secret): string {
  return `${oldTokenPrefix}${keyOf(presented)}`;
}

function keyOf(presented: Secret): string {
  return createHash('sha256').update(presented.reveal()).digest('base64url');
}

/**
 * Converts a lookup response to a token that, like a batch token, has no local record and bounds its leases by its
 * expiry. It gets the local policies of the same names, except `root`.
 */
function tokenFrom(about: { readonly [name: string]: unknown }, key: string, now: TimeMs): Token {
  const policies = [...textsOf(about['policies']), ...textsOf(about['identity_policies'])];
  // Vault reports a TTL of 0 both in a token's last second and for a token that never expires.
  const ttlSeconds = Math.max(Math.floor(Number(about['ttl'])) || 0, textIn(about, 'expire_time') === '' ? 0 : 1);
  return {
    ...plainToken,
    id: `${oldTokenPrefix}${key}`,
    accessor: textIn(about, 'accessor'),
    policies: [...new Set(policies)].filter((name) => name !== 'root').sort(),
    displayName: textIn(about, 'display_name'),
    boundCidrs: boundCidrsOf(about),
    meta: [],
    createdMs: now,
    expiresMs: now + (ttlSeconds > 0 ? Math.min(ttlSeconds * 1000, endlessMs) : endlessMs),
    ttlSeconds,
    explicitMaxTtlSeconds: 0,
    periodSeconds: 0,
    numUses: 0,
    isRenewable: false,
    path: textIn(about, 'path'),
    parentId: '',
    parentAccessor: '',
    depth: 0,
    renewedMs: 0,
    isReleased: false,
  };
}

export function boundCidrsOf(about: { readonly [name: string]: unknown }): readonly string[] {
  return textsOf(about['bound_cidrs']).map((cidr) => requireCidr('bound_cidrs', cidr));
}

function textsOf(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === 'string') : [];
}

import { setTimeout } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { computeUsableLifetimeMs } from '@lockstep/client/rotation/refresh-loop';
import { listJwtKeys } from '@lockstep/client/rotation/trust-bundle';
import type { Secret } from '@lockstep/contract/secret';
import { createLocalJWKSet, decodeJwt, decodeProtectedHeader, jwtVerify } from 'jose';
import { createLruCache } from '@lockstep/net/lru-cache';
import { StatusError, toStatus } from '../grpc-methods.ts';
import { getTrustDomain, type IdentitySource, type SpiffeIdentity } from './identity.ts';

/** Maximum sets of audiences whose JWT-SVID is cached, and separately whose minting is pending. */
export const jwtAudienceSetsMax = 64;
/** Maximum size of one request's audiences, as JSON. */
const jwtAudienceBytesMax = 4096;
/** Time that a request waits for a new JWT-SVID before it gets the previous one, if that is still valid. */
const jwtRenewalWaitMs = 1_000;
/** Maximum size of a JWT-SVID to validate. HTTP servers refuse larger headers. */
const jwtBytesMax = 16 * 1024;

/** The signature algorithms that JWT-SVID §2.1 allows. */
const algorithms = ['RS', 'ES', 'PS'].flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`));

interface CachedSvid {
  readonly token: Secret;
  readonly spiffeId: string | undefined;
  readonly keyId: string | undefined;
  readonly receivedAtMs: number;
  readonly renewAtMs: number;
  readonly expiresMs: number;
}

/**
 * Obtains one workload's JWT-SVIDs. It reuses each for half of its lifetime, and until it expires if Lockstep does not
 * respond. At most one request to Lockstep is in flight.
 */
export class JwtSvidCache {
  readonly #mint: IdentitySource['mintJwt'];
  readonly #now: () => number;
  /** By audiences. */
  readonly #cached = createLruCache<CachedSvid>(jwtAudienceSetsMax);
  readonly #pending = new Map<string, Promise<Secret>>();
  #lastMint: Promise<unknown> = Promise.resolve();

  constructor(mint: IdentitySource['mintJwt'], now: () => number) {
    this.#mint = mint;
    this.#now = now;
  }

  async fetch(identity: SpiffeIdentity, requested: readonly string[]): Promise<Secret> {
    const audience = [...new Set(requested)].sort();
    const key = JSON.stringify(audience);
    if (audience.length === 0 || audience.includes('') || key.length > jwtAudienceBytesMax)
      throw new StatusError(
        status.INVALID_ARGUMENT,
        `audience is required, and limited to ${jwtAudienceBytesMax} bytes`,
      );
    const cached = this.#cached.get(key);
    // A key leaves the bundle early if it is tainted.
    const keys = listJwtKeys(identity.bundles.get(getTrustDomain(identity.spiffeId)));
    if (cached?.spiffeId !== identity.spiffeId || !keys.some(({ kid }) => kid === cached.keyId))
      return await this.#renew(key, audience);
    if (cached.receivedAtMs <= this.#now() && this.#now() < cached.renewAtMs) return cached.token;
    const renewal = this.#renew(key, audience);
    const renewed = await Promise.race([
      renewal.catch(() => undefined),
      setTimeout(jwtRenewalWaitMs, undefined, { ref: false }),
    ]);
    return renewed ?? (this.#now() < cached.expiresMs ? cached.token : await renewal);
  }

  async #renew(key: string, audience: readonly string[]): Promise<Secret> {
    const pending = this.#pending.get(key);
    if (pending !== undefined) return await pending;
    if (this.#pending.size >= jwtAudienceSetsMax)
      throw new StatusError(status.RESOURCE_EXHAUSTED, `${jwtAudienceSetsMax} JWT-SVIDs are being minted; retry later`);
    const minting = this.#lastMint.then(async () => this.#store(key, await this.#mint(audience)));
    this.#pending.set(key, minting);
    this.#lastMint = minting.catch(() => undefined).finally(() => this.#pending.delete(key));
    return await minting;
  }

  #store(key: string, token: Secret): Secret {
    const { sub: spiffeId, iat = 0, exp = 0 } = decodeJwt(token.revealText());
    const keyId = decodeProtectedHeader(token.revealText()).kid;
    const expiresMs = exp * 1_000;
    const receivedAtMs = this.#now();
    const renewAtMs = receivedAtMs + computeUsableLifetimeMs(iat * 1_000, expiresMs, receivedAtMs) / 2;
    this.#cached.set(key, { token, spiffeId, keyId, expiresMs, receivedAtMs, renewAtMs });
    return token;
  }
}

/**
 * Validates a JWT-SVID with the keys of its subject's trust domain only (JWT-SVID §4).
 *
 * @throws {StatusError} INVALID_ARGUMENT, with the reason.
 */
export async function validateJwtSvid(
  { token, audience }: { readonly token: string; readonly audience: string },
  bundles: SpiffeIdentity['bundles'],
  nowMs: number,
): Promise<{ readonly spiffeId: string; readonly claims: object }> {
  try {
    if (audience === '') throw new Error('audience is required');
    if (token.length > jwtBytesMax) throw new Error(`it is longer than ${jwtBytesMax} bytes`);
    const { sub: spiffeId = '' } = decodeJwt(token);
    if (!/^spiffe:\/\/[a-z0-9._-]+(\/(?!\.\.?(\/|$))[\w.-]+)*$/.test(spiffeId))
      throw new Error('its subject is not a SPIFFE ID');
    const { typ = 'JWT' } = decodeProtectedHeader(token);
    if (typ !== 'JWT' && typ !== 'JOSE') throw new Error('its type is neither JWT nor JOSE');
    const keys = createLocalJWKSet({ keys: [...listJwtKeys(bundles.get(getTrustDomain(spiffeId)))] });
    const options = { algorithms, audience, requiredClaims: ['exp'], currentDate: new Date(nowMs) };
    return { spiffeId, claims: (await jwtVerify(token, keys, options)).payload };
  } catch (error) {
    throw new StatusError(status.INVALID_ARGUMENT, `the JWT-SVID is not valid: ${toStatus(error).details}`);
  }
}

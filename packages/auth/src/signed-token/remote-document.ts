import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { defineMainThreadTask, type MainThreadTask } from '@lockstep/contract/main-thread-task';
import { getConfigScopedCache } from '../roles/config-cache.ts';
import { issuerRequestTimeoutMs, jwksCacheTtlMs } from './limits.ts';
import type { ParsedToken, TokenHeader } from './parse-token.ts';
import { parseJwks, selectPublicKeysForJwt, type VerificationKey } from './verify-signature.ts';

/** Maximum age of cached keys while their issuer is unreachable. */
const staleJwksAgeMsMax = 3_600_000;
/**
 * Minimum interval between JWKS refetches. The limit is needed because any client can trigger a refetch by sending a
 * token with an unknown key ID.
 */
const jwksRefetchIntervalMsMin = 2_000;

/** Location of an issuer's JWKS or discovery document. */
export interface IssuerDocumentLocation {
  readonly url: string;
  /** CA certificate in PEM, or undefined for the system trust store. */
  readonly ca: string | undefined;
  /** Bearer token, for servers that require authentication. */
  readonly bearer?: string;
}

interface CacheEntry<T> {
  readonly content: T;
  /** The log time of the fetch. */
  readonly atMs: number;
}

/** The document of one source, and the request that is fetching it. */
interface SourceState<T> {
  readonly key: string;
  fetched?: CacheEntry<T>;
  inFlight?: { readonly fetched: Promise<CacheEntry<T>>; readonly signal: AbortSignal } | undefined;
}

type FetchingCall = Pick<Call, 'cluster' | 'fetch' | 'now' | 'signal'>;

/** Per-node cache of an issuer's JSON document. It is fetched on demand, and concurrent callers share one request. */
export class RemoteDocumentCache<T> {
  readonly #read: (json: unknown) => T | undefined;
  #latest: SourceState<T> | undefined;

  /** @param read - Parses the document, and returns undefined if it is invalid. */
  constructor(read: (json: unknown) => T | undefined) {
    this.#read = read;
  }

  /**
   * Returns the document, refetching it if it is older than `freshMs`. If the fetch fails, returns a cached copy
   * younger than `staleJwksAgeMsMax` or throws `unavailable`.
   */
  async get(call: FetchingCall, source: IssuerDocumentLocation, freshMs: number): Promise<T> {
    const key = JSON.stringify([source.url, source.ca]);
    // Replace the state instead of clearing it, because a call for the previous source may still write to it.
    if (this.#latest?.key !== key) this.#latest = { key };
    const state = this.#latest;
    const cached = state.fetched;
    // A request that overlaps a rewind can leave a time in the future.
    const ageMs = Math.abs(getLogTimeMs(call) - (cached?.atMs ?? 0));
    if (cached !== undefined && ageMs < freshMs) return cached.content;
    try {
      return (await this.#fetchOnce(call, source, state)).content;
    } catch (error) {
      if (cached !== undefined && ageMs < staleJwksAgeMsMax) return cached.content;
      throw error;
    }
  }

  async #fetchOnce(call: FetchingCall, source: IssuerDocumentLocation, state: SourceState<T>): Promise<CacheEntry<T>> {
    const { inFlight } = state;
    if (inFlight !== undefined) {
      try {
        return await inFlight.fetched;
      } catch (error) {
        // The failed fetch was started by another request. If it failed because that request was aborted, fetch again
        // below. Otherwise rethrow the error.
        if (!inFlight.signal.aborted) throw error;
      }
    }
    const attempt = { fetched: this.#fetch(call, source), signal: call.signal };
    state.inFlight = attempt;
    try {
      const fetched = await attempt.fetched;
      if (state.inFlight === attempt) state.fetched = fetched;
      return fetched;
    } finally {
      if (state.inFlight === attempt) state.inFlight = undefined;
    }
  }

  async #fetch(call: FetchingCall, { url, ca, bearer }: IssuerDocumentLocation): Promise<CacheEntry<T>> {
    const response = await call.fetch(url, {
      timeoutMs: issuerRequestTimeoutMs,
      ca,
      headers: {
        // Accept the media type of RFC 7517, section 8.5, too. Kubernetes serves its JWKS only with that type.
        accept: 'application/json, application/jwk-set+json, */*',
        ...(bearer === undefined ? {} : { authorization: `Bearer ${bearer}` }),
      },
    });
    const content = response.ok ? this.#read(await response.json().catch(() => undefined)) : undefined;
    if (content === undefined)
      throw new LockstepError('unavailable', `${url} did not return the expected document: status ${response.status}`);
    return { content, atMs: getLogTimeMs(call) };
  }
}

interface PublicKeyQuery extends IssuerDocumentLocation {
  readonly configKey: string;
  /** Selects the cache, if a mount has several key sets. */
  readonly index?: number;
  readonly header: TokenHeader;
}

/** Returns the issuer's keys that could have signed a token. Refetches the JWKS if no cached key matches. */
export const fetchPublicKeys: MainThreadTask<PublicKeyQuery, readonly VerificationKey[]> = defineMainThreadTask(
  'public-keys',
  async (call, { configKey, index = 0, header, ...source }) => {
    const document = getConfigScopedCache(
      call,
      { name: `keys${index}`, configKey },
      () => new RemoteDocumentCache(readKeySet),
    );
    const cached = selectPublicKeysForJwt(await document.get(call, source, jwksCacheTtlMs), header);
    return cached.length > 0
      ? cached
      : selectPublicKeysForJwt(await document.get(call, source, jwksRefetchIntervalMsMin), header);
  },
);

/** Like {@link fetchPublicKeys}, for a whole token. Its claims stay in the calling thread. */
export function fetchPublicKeysForJwt(
  call: Call,
  source: Omit<PublicKeyQuery, 'header'>,
  { algorithm, keyId }: ParsedToken,
): Promise<readonly VerificationKey[]> {
  return fetchPublicKeys(call, { ...source, header: { algorithm, keyId } });
}

/**
 * Parses a JWKS. An empty key set is valid and means that the issuer withdrew its keys. Treating it as a failed fetch
 * would keep the cached keys in use.
 */
function readKeySet(jwks: unknown): readonly VerificationKey[] | undefined {
  return isObject(jwks) && Array.isArray(jwks['keys']) ? parseJwks(jwks) : undefined;
}

export function parseNonEmptyJwks(jwks: unknown): readonly VerificationKey[] | undefined {
  const keys = parseJwks(jwks);
  return keys.length === 0 ? undefined : keys;
}

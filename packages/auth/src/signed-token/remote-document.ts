import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { configCache } from '../roles/config-cache.ts';
import { answerMsMax, keysFreshMs, keysRefetchMs, keysStaleMs } from './limits.ts';
import type { ParsedToken } from './parse-token.ts';
import { jwksKeys, keysFor, type VerificationKey } from './verify-signature.ts';

/** Location of an issuer's JWKS or discovery document. */
export interface DocumentSource {
  readonly url: string;
  /** CA certificate in PEM, or undefined for the system trust store. */
  readonly ca: string | undefined;
  /** Bearer token, for servers that require authentication. */
  readonly bearer?: string;
}

interface Fetched<T> {
  readonly content: T;
  readonly atMs: number;
}

/** Per-node cache of an issuer's JSON document. It is fetched on demand, and concurrent callers share one request. */
export class RemoteDocument<T> {
  readonly #read: (json: unknown) => T | undefined;
  #of = '';
  #fetched: Fetched<T> | undefined;
  #underWay: { readonly fetched: Promise<Fetched<T>>; readonly signal: AbortSignal } | undefined;

  /** @param read - Parses the document, returning undefined if it is invalid. */
  constructor(read: (json: unknown) => T | undefined) {
    this.#read = read;
  }

  /**
   * Returns the document, refetching it if it is older than `freshMs`. If the fetch fails, returns a copy younger than
   * `keysStaleMs` or throws `unavailable`.
   */
  async get(call: Call, source: DocumentSource, freshMs: number): Promise<T> {
    const of = JSON.stringify([source.url, source.ca]);
    if (of !== this.#of) {
      this.#of = of;
      this.#fetched = undefined;
      this.#underWay = undefined;
    }
    const known = this.#fetched;
    if (known !== undefined && call.now - known.atMs < freshMs) return known.content;
    try {
      return (await this.#fetchOnce(call, source)).content;
    } catch (fault) {
      if (known !== undefined && call.now - known.atMs < keysStaleMs) return known.content;
      throw fault;
    }
  }

  async #fetchOnce(call: Call, source: DocumentSource): Promise<Fetched<T>> {
    const other = this.#underWay;
    if (other !== undefined) {
      try {
        return await other.fetched;
      } catch (fault) {
        // If the shared fetch failed because its caller disconnected, start a new one.
        if (!other.signal.aborted) throw fault;
      }
    }
    const own = { fetched: this.#fetch(call, source), signal: call.signal };
    this.#underWay = own;
    try {
      const fetched = await own.fetched;
      if (this.#underWay === own) this.#fetched = fetched;
      return fetched;
    } finally {
      if (this.#underWay === own) this.#underWay = undefined;
    }
  }

  async #fetch(call: Call, { url, ca, bearer }: DocumentSource): Promise<Fetched<T>> {
    const answer = await call.fetch(url, {
      timeoutMs: answerMsMax,
      ...(ca === undefined ? {} : { ca }),
      ...(bearer === undefined ? {} : { headers: { authorization: `Bearer ${bearer}` } }),
    });
    const content = answer.ok ? this.#read(await answer.json().catch(() => undefined)) : undefined;
    if (content === undefined)
      throw new LockstepError('unavailable', `${url} did not return the expected document: status ${answer.status}`);
    return { content, atMs: call.now };
  }
}

/** Returns the issuer's keys that could have signed the token. Refetches the JWKS if no cached key matches. */
export async function publishedKeys(
  call: Call,
  { configKey, ...source }: DocumentSource & { readonly configKey: string },
  token: ParsedToken,
): Promise<readonly VerificationKey[]> {
  const document = configCache(call, { name: 'keys', configKey }, () => new RemoteDocument(readKeySet));
  const known = keysFor(await document.get(call, source, keysFreshMs), token);
  return known.length > 0 ? known : keysFor(await document.get(call, source, keysRefetchMs), token);
}

/**
 * Parses a JWKS. An empty set means that the issuer withdrew its keys; treating it as an outage would keep them in use.
 */
function readKeySet(jwks: unknown): readonly VerificationKey[] | undefined {
  return isObject(jwks) && Array.isArray(jwks['keys']) ? jwksKeys(jwks) : undefined;
}

export function someKeys(jwks: unknown): readonly VerificationKey[] | undefined {
  const keys = jwksKeys(jwks);
  return keys.length === 0 ? undefined : keys;
}

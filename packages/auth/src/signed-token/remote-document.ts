import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { configCache } from '../roles/config-cache.ts';
import { answerMsMax, keysFreshMs, keysRefetchMs, keysStaleMs } from './limits.ts';
import type { ParsedToken } from './parse-token.ts';
import { jwksKeys, keysFor, type VerificationKey } from './verify-signature.ts';

/** Where an issuer tells something to everybody. */
export interface DocumentSource {
  readonly url: string;
  /** PEM; undefined trusts what the system does. */
  readonly ca: string | undefined;
  /** For an API server that tells only those who show a token. */
  readonly bearer?: string;
}

interface Fetched<T> {
  readonly content: T;
  readonly atMs: number;
}

/** A JSON document of an issuer, as this node keeps it for a mount: fetched when it is needed, and by one request for all that wait. */
export class RemoteDocument<T> {
  readonly #read: (json: unknown) => T | undefined;
  #of = '';
  #fetched: Fetched<T> | undefined;
  #underWay: { readonly fetched: Promise<Fetched<T>>; readonly signal: AbortSignal } | undefined;

  /** `read` returns undefined for what is no such document. */
  constructor(read: (json: unknown) => T | undefined) {
    this.#read = read;
  }

  /** Not older than `freshMs`, while the issuer answers. Rejects with `unavailable` where it doesn't, and we know nothing of it. */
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
        // Where its caller has hung up, that says nothing of the issuer: then we ask ourselves.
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

/** Of an issuer's published keys, those that may have signed the token. One that we don't know yet is asked for. */
export async function publishedKeys(
  call: Call,
  { configKey, ...source }: DocumentSource & { readonly configKey: string },
  token: ParsedToken,
): Promise<readonly VerificationKey[]> {
  const document = configCache(call, { name: 'keys', configKey }, () => new RemoteDocument(readKeySet));
  const known = keysFor(await document.get(call, source, keysFreshMs), token);
  return known.length > 0 ? known : keysFor(await document.get(call, source, keysRefetchMs), token);
}

/** An empty set is valid: the issuer has withdrawn its keys. Treating it as an outage would keep them in use. */
function readKeySet(jwks: unknown): readonly VerificationKey[] | undefined {
  return isObject(jwks) && Array.isArray(jwks['keys']) ? jwksKeys(jwks) : undefined;
}

export function someKeys(jwks: unknown): readonly VerificationKey[] | undefined {
  const keys = jwksKeys(jwks);
  return keys.length === 0 ? undefined : keys;
}

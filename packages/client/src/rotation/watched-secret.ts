import { isDeepStrictEqual } from 'node:util';
import type { TypedMethods } from '../api.generated.ts';
import type { JsonObject } from '../client.ts';
import { requireApplied } from '../request-error.ts';
import { refreshIntervalMsDefault, retryDelayMsMax } from './limits.ts';
import { type BackgroundOptions, invokeCallbackCatchingErrors, RefreshLoop, reportError } from './refresh-loop.ts';
import { rethrowWithMessagePrefix } from './responses.ts';

export interface WatchedSecretOptions extends BackgroundOptions {
  /** Mount path of a KV version 2 engine. Defaults to `secret`. */
  readonly mount?: string;
  /** The secret's path within the mount, without `data/`. */
  readonly path: string;
  /** Called after each change of the value, but not for the first value. Rapid changes may be reported as one. */
  readonly onChange?: (value: JsonObject | undefined) => unknown;
  /** Interval between reads when no event arrives. Defaults to one minute. */
  readonly refreshIntervalMs?: number;
}

type SecretClient = Pick<TypedMethods, 'kv' | 'event'>;

/**
 * Reads a KV secret, and reads it again whenever an event reports a change. If the node fails, the subscription resumes
 * on another node. Periodic reads detect changes for which no event arrives, such as the expiry of a version.
 *
 * @throws {RequestError} If the secret cannot be read at first. Later failures go to `onError` and keep the last value.
 * @example
 * const stripe = await watchSecret(client, { path: 'shop/stripe' });
 * charge(order, stripe.value?.['api_key']);
 */
export async function watchSecret(client: SecretClient, options: WatchedSecretOptions): Promise<WatchedSecret> {
  const { mount = 'secret', path, refreshIntervalMs = refreshIntervalMsDefault } = options;
  if (!(refreshIntervalMs > 0)) throw new TypeError(`refreshIntervalMs must be positive, not ${refreshIntervalMs}`);
  const { data } = await client.kv
    .get({ mount, path })
    .then(requireApplied)
    .catch((error: unknown) => rethrowWithMessagePrefix(`read ${mount}/data/${path}`, error));
  return new WatchedSecret(client, { ...options, mount }, data);
}

/**
 * A KV secret whose value is kept up to date. Create it with {@link watchSecret}. It keeps the process alive until it
 * is closed.
 */
export class WatchedSecret {
  readonly #client: SecretClient;
  readonly #options: WatchedSecretOptions & { readonly mount: string };
  readonly #dataPath: string;
  readonly #reader: RefreshLoop;
  readonly #subscriber: RefreshLoop;
  #value: JsonObject | undefined;

  constructor(client: SecretClient, options: WatchedSecretOptions & { readonly mount: string }, value: JsonObject) {
    const { mount, path, onError, refreshIntervalMs = refreshIntervalMsDefault } = options;
    this.#client = client;
    this.#options = options;
    this.#dataPath = `${mount}/data/${path}`;
    this.#value = value;
    this.#reader = new RefreshLoop(
      { action: `read ${this.#dataPath}`, onError, run: (signal) => this.#read(signal).then(() => refreshIntervalMs) },
      refreshIntervalMs,
    );
    this.#subscriber = new RefreshLoop(
      { action: `watch ${this.#dataPath}`, onError, run: (signal) => this.#subscribe(signal) },
      0,
    );
  }

  /** The latest version's data, or undefined while that version is deleted. */
  get value(): JsonObject | undefined {
    return this.#value;
  }

  async close(): Promise<void> {
    await Promise.all([this.#subscriber.stop(), this.#reader.stop()]);
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { mount, path, onChange } = this.#options;
    const outcome = await this.#client.kv.get({ mount, path }, { signal });
    const isDeleted = outcome.kind === 'refused' && outcome.code === 'not-found';
    const value = isDeleted ? undefined : requireApplied(outcome).data;
    if (signal.aborted || isDeepStrictEqual(value, this.#value)) return;
    this.#value = value;
    invokeCallbackCatchingErrors(
      () => onChange?.(value),
      (error) => reportError(this.#options, `apply a change of ${this.#dataPath}`, error),
    );
  }

  async #subscribe(signal: AbortSignal): Promise<number> {
    const events = this.#client.event.subscribe({ event_types: 'kv-v2/*', path: this.#dataPath }, { signal });
    let isFirst = true;
    for await (const { event } of events) {
      // Reread the secret when it changes. Also reread it when the first message confirms the subscription, because it
      // may have changed before the subscription started.
      if (isFirst || event?.data_path === this.#dataPath) this.#reader.wake();
      isFirst = false;
    }
    // The stream ends without an error only if this secret or the client is closed.
    return retryDelayMsMax;
  }
}

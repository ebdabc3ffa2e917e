import { resolveUndefinedOnAbort } from '@lockstep/client/waits';
import { locateInKvMount, locateSecret, type SecretLocation } from './read-secret.ts';

/** Time for which the lookup of a KV mount serves other secrets. It covers the start of a host's workloads. */
const mountSharingMs = 10_000;

/**
 * Lets the secrets that an agent opens together share one lookup of their KV mount, although their tokens differ.
 * Mounts never overlap, so a mount contains every path that starts with its own.
 *
 * A token gains nothing from another's lookup. If its read succeeds, it could have looked the mount up. If the read
 * fails, the secret is opened again with a lookup of its own, so the error says only what that token may know.
 * A failed lookup is never shared.
 */
export class MountLookups {
  /** The lookups that are in progress or have just found a KV mount, by the first segment of the path. */
  readonly #lookups = new Map<string, Promise<SecretLocation['kvMount']>>();

  /**
   * Returns the result of `open`, which must pass `locate` to its source.
   * Only the first call of `locate` can use another's lookup.
   */
  async open<Result>(open: (locate: typeof locateSecret) => Promise<Result>): Promise<Result> {
    let isFirst = true;
    let isShared = false;
    const locate: typeof locateSecret = async (client, path, signal) => {
      if (!isFirst) return await locateSecret(client, path, signal);
      isFirst = false;
      const [key = ''] = path.split('/');
      const lookup = this.#lookups.get(key);
      if (lookup === undefined) return await this.#share(key, locateSecret(client, path, signal));
      // The lookup has a deadline. A shorter wait would add a lookup for each secret just when the cluster is slow.
      const mount = await resolveUndefinedOnAbort(lookup, signal);
      if (mount === undefined || !path.startsWith(mount.path)) return await locateSecret(client, path, signal);
      isShared = true;
      return locateInKvMount(mount, path);
    };
    try {
      return await open(locate);
    } catch (error) {
      if (!isShared) throw error;
      return await open(locateSecret);
    }
  }

  async #share(key: string, locating: Promise<SecretLocation>): Promise<SecretLocation> {
    const lookup = locating.then(
      ({ kvMount }) => kvMount,
      () => undefined,
    );
    this.#lookups.set(key, lookup);
    if ((await lookup) === undefined) this.#lookups.delete(key);
    else setTimeout(() => this.#lookups.delete(key), mountSharingMs).unref();
    return await locating;
  }
}

import type { JsonObject } from '@lockstep/contract/json';
import { giveUpMs } from '../limits.ts';
import { closeDatabase, encodeStruct, initialize, type Method } from './messages.ts';
import type { Seat, VaultPlugin } from './vault-plugin.ts';

/** One initialized database connection within a Vault plugin process. */
export class VaultSession {
  readonly #seat: Seat;
  #underWay = 0;
  #isClosed = false;

  private constructor(seat: Seat) {
    this.#seat = seat;
  }

  /**
   * Initializes a connection. The plugin logs in immediately if `isVerified` is set, and otherwise on the first call.
   */
  static async open(
    plugin: VaultPlugin,
    config: JsonObject,
    { isVerified, signal }: { readonly isVerified: boolean; readonly signal: AbortSignal },
  ): Promise<VaultSession> {
    const session = new VaultSession(await plugin.takeSeat());
    try {
      await session.ask(initialize, { config: encodeStruct(config), isVerified }, signal);
      return session;
    } catch (error) {
      session.close();
      throw error;
    }
  }

  async ask<Q, R>(method: Method<Q, R>, asked: Q, signal: AbortSignal): Promise<R> {
    const { process, instance } = this.#seat;
    this.#underWay += 1;
    try {
      return await process.ask(method, asked, { signal, instance });
    } finally {
      this.#underWay -= 1;
      if (this.#isClosed && this.#underWay === 0) this.#leave();
    }
  }

  /** Closes the session after the calls in flight finish. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#underWay === 0) this.#leave();
  }

  /** Closes the connection, or stops its dedicated process, in the background. */
  #leave(): void {
    const { process, instance } = this.#seat;
    const signal = AbortSignal.timeout(giveUpMs);
    const left = instance === undefined ? process.end() : process.ask(closeDatabase, {}, { signal, instance });
    // Ignore failures: the process may have exited already.
    left.catch(() => undefined);
  }
}

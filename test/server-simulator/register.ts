import type { Interval, Response } from './client.ts';
import { sleep } from './platform/virtual-time.ts';
import { requireOk, type World } from './world.ts';

/**
 * The values that one stored object may have, given the responses to its writes: a regular register (Lamport, "On
 * Interprocess Communication", 1986). A write with an unknown outcome may take effect at any later time.
 */
export class Register<Value> {
  readonly #world: World;
  readonly #writes = new Set<{ readonly value: Value; readonly sentMs: number; receivedMs: number }>();

  constructor(world: World, initial: Value) {
    this.#world = world;
    this.#writes.add({ value: initial, sentMs: -1, receivedMs: -1 });
  }

  /**
   * @param send - Sends the write with `world.call`, so that the register sees a refusal.
   * @throws {RequestFailure} Unless the write succeeds.
   */
  async write<Data>(value: Value, send: () => Promise<Response<Data>>): Promise<Response<Data>> {
    const write = { value, sentMs: performance.now(), receivedMs: Number.POSITIVE_INFINITY };
    this.#writes.add(write);
    const response = await send();
    if (response.isRefused) this.#writes.delete(write);
    write.receivedMs = requireOk(response).receivedMs;
    // A request that is sent at the instant of the response would count as concurrent.
    await sleep(0.001);
    return response;
  }

  /** Lists the values that a request may have seen. */
  listPossible(read: Interval): readonly Value[] {
    const writes = [...this.#writes];
    const visible = writes.filter((one) => one.receivedMs < read.sentMs && this.#world.listRollbacks(one).length === 0);
    const overwrittenMs = Math.max(...visible.map(({ sentMs }) => sentMs));
    return writes
      .filter(({ sentMs, receivedMs }) => sentMs <= read.receivedMs && receivedMs >= overwrittenMs)
      .map(({ value }) => value);
  }
}

import type { NodeId } from '@lockstep/contract/ids';
import { type InFlightFrame, MemoryNetwork } from '@lockstep/core/peers/memory-peers.fixture';
import type { NodeSystem } from '@lockstep/server/node/open-node';
import { loop, runAsClient, schedule } from './platform/virtual-time.ts';

const retransmissionMs = 200;
const keepaliveTimeoutMs = 3_000;

type Place = { readonly partition: number; readonly config: { readonly region?: string | undefined } };

interface Endpoint {
  readonly machine: Place;
  readonly enter: (run: () => unknown) => unknown;
}

type Stream = (InFlightFrame & { readonly dueMs: number })[];

/** Streams between peers. As in TCP, a stream delivers every frame in order, or breaks and loses all remaining ones. */
export class PeerNetwork {
  /** The mean delay of a frame. */
  delayMs = 0;
  /** The number of faults that currently separate the regions. */
  regionSplits = 0;
  readonly #network = new MemoryNetwork((frame) => this.#send(frame));
  readonly #endpoints = new Map<NodeId, Endpoint>();
  readonly #streams = new Map<string, Stream>();

  createTransport(endpoint: Endpoint): NodeSystem['openPeers'] {
    // One process can break the stream of another, whose callbacks must not become a part of the first.
    const defer = (run: () => void): void => void endpoint.enter(() => setImmediate(run));
    return async ({ self, events, snapshot }) => {
      this.#endpoints.set(self.node, endpoint);
      const deferred = { ...events, onDisconnected: (from: NodeId) => defer(() => events.onDisconnected(from)) };
      const { peers, pullSnapshot } = this.#network.join(self.node, deferred, snapshot, self.incarnation);
      return {
        port: 0,
        peers,
        pullSnapshot: (from, id, offset, handlers) =>
          pullSnapshot(from, id, offset, {
            ...handlers,
            onEnd: (error) => endpoint.enter(() => handlers.onEnd(error)),
          }),
      };
    };
  }

  connects(a: Place | undefined, b: Place | undefined): boolean {
    return a?.partition === b?.partition && (this.regionSplits === 0 || a?.config.region === b?.config.region);
  }

  /** Breaks the streams of a process that has ended. */
  leave(node: NodeId): void {
    for (const other of this.#endpoints.keys()) this.#dropFrames(node, other);
    this.#network.leave(node);
  }

  /** Breaks the streams between two nodes, which then connect again. */
  reset(a: NodeId, b: NodeId): void {
    this.#dropFrames(a, b);
    this.#network.disconnect(a, b);
  }

  #dropFrames(a: NodeId, b: NodeId): void {
    for (const name of [`${a} ${b}`, `${b} ${a}`]) {
      this.#streams.get(name)?.splice(0);
      this.#streams.delete(name);
    }
  }

  #send(frame: InFlightFrame): void {
    const name = `${frame.from} ${frame.to}`;
    const delayMs = loop.random.exponential(this.delayMs);
    const stream = this.#streams.get(name) ?? [];
    this.#streams.set(name, stream);
    if (stream.push({ ...frame, dueMs: performance.now() + delayMs }) === 1)
      runAsClient(schedule, delayMs, () => this.#deliver(stream));
  }

  #deliver(stream: Stream): void {
    const [frame, next] = stream;
    if (frame === undefined) return;
    const target = this.#endpoints.get(frame.to);
    if (this.connects(this.#endpoints.get(frame.from)?.machine, target?.machine)) {
      stream.shift();
      if (next !== undefined) schedule(Math.max(0, next.dueMs - performance.now()), () => this.#deliver(stream));
      target?.enter(frame.arrive);
    } else if (performance.now() > frame.dueMs + keepaliveTimeoutMs) this.reset(frame.from, frame.to);
    else schedule(retransmissionMs, () => this.#deliver(stream));
  }
}

import { randomBytes } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { RequestError } from '@lockstep/client/request-error';
import { Secret } from '@lockstep/contract/secret';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import { MappingError } from '../run/mappings.ts';
import type { RelayAddress } from './address.ts';
import type { RelayContext } from './context.ts';
import type { Relay } from './relay.ts';
import type { RelayStatus } from './status.ts';

/** Random bytes in a relay's own password. */
const generatedPasswordBytes = 16;

export interface RelaySetOptions {
  /** The port of the first relay. Each further one has the next port. By default, each has a free one. */
  readonly firstPort?: number | undefined;
  /** By default, each relay has a random password. */
  readonly password?: Secret | undefined;
  /** Where to serve `/metrics` and `/status`, from the start of the first relay. */
  readonly statusAddress?: { readonly host: string; readonly port: number } | undefined;
}

/** Returns a password that needs no escaping in a URL. */
export function generatePassword(): Secret {
  return Secret.fromText(randomBytes(generatedPasswordBytes).toString('hex'));
}

/** The relays of one process, one for each path. It loads their code only when a mapping needs it. */
export class RelaySet {
  readonly #context: RelayContext;
  readonly #options: RelaySetOptions;
  readonly #relays = new Map<string, Relay>();
  #stopStatusServer: (() => void) | undefined;

  constructor(context: RelayContext, options: RelaySetOptions) {
    this.#context = context;
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#relays.size === 0;
  }

  getAddress(path: string): RelayAddress | undefined {
    return this.#relays.get(path)?.address;
  }

  status(): readonly RelayStatus[] {
    return [...this.#relays.values()].map((relay) => relay.status());
  }

  /**
   * Starts the relays that `mappings` add. Calls must not overlap.
   *
   * @throws {RequestError} If the cluster or a database refuses, or cannot be reached.
   * @throws {MappingError} If a port cannot be used.
   */
  async start(mappings: readonly Mapping[]): Promise<void> {
    for (const { origin, rolePath: path } of mappings.filter((mapping) => mapping.kind === 'relay')) {
      if (this.#relays.has(path)) continue;
      const { firstPort, password = generatePassword() } = this.#options;
      const port = firstPort === undefined ? 0 : firstPort + this.#relays.size;
      try {
        await this.#serveStatus();
        const { Relay } = await import('./relay.ts');
        limitHeapGrowth();
        this.#relays.set(path, await Relay.start(this.#context, { path, port, password }));
      } catch (error) {
        throw explainFailedStart(origin, error);
      }
    }
  }

  /** Closes the relays that `mappings` do not have, and revokes their accounts. */
  async closeOthers(mappings: readonly Mapping[]): Promise<void> {
    const isUsed = (path: string): boolean => mappings.some((one) => one.kind === 'relay' && one.rolePath === path);
    const unused = [...this.#relays].filter(([path]) => !isUsed(path));
    for (const [path] of unused) this.#relays.delete(path);
    await Promise.all(unused.map(([, relay]) => relay.close()));
  }

  async close(): Promise<void> {
    this.#stopStatusServer?.();
    await this.closeOthers([]);
  }

  async #serveStatus(): Promise<void> {
    const { statusAddress } = this.#options;
    if (statusAddress === undefined || this.#stopStatusServer !== undefined) return;
    const { serveRelayStatus } = await import('./status-server.ts');
    this.#stopStatusServer = await serveRelayStatus(statusAddress, () => this.status());
  }
}

/** A relay's garbage is short-lived, so a larger heap would only cost memory. The agent uses the same flags. */
function limitHeapGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--optimize-for-size');
}

function explainFailedStart(origin: string, error: unknown): unknown {
  if (error instanceof RequestError)
    return new RequestError({ ...error.outcome, message: `${origin}: ${error.message}` });
  const isListenError = error instanceof Error && 'syscall' in error;
  return isListenError ? new MappingError(`${error.message}; choose another port or address`, { cause: error }) : error;
}

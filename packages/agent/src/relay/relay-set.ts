import { setFlagsFromString } from 'node:v8';
import { RequestError } from '@lockstep/client/request-error';
import type { Secret } from '@lockstep/contract/secret';
import { MappingError } from '../run/mappings.ts';
import type { RunPlan } from '../run/run-plan.ts';
import { generatePassword, type RelayAddress } from './address.ts';
import type { RelayContext } from './context.ts';
import type { Relay, RelayOptions } from './relay.ts';
import type { RelayStatus } from './status.ts';

export interface RelaySetOptions {
  /** The port of the first relay that no file has. Each further one has the next. By default, each has a free one. */
  readonly firstPort?: number | undefined;
  /** By default, each such relay has a random password. */
  readonly password?: Secret | undefined;
  /** Where to serve `/metrics` and `/status`, from the start of the first relay. */
  readonly statusAddress?: { readonly host: string; readonly port: number } | undefined;
}

type RelayPlan = Pick<RunPlan, 'mappings' | 'fileRelays'>;

interface RoleRelay {
  readonly path: string;
  readonly relay: Relay;
}

/** The relays of one process. It loads their code only when a mapping needs it. */
export class RelaySet {
  readonly #context: RelayContext;
  readonly #options: RelaySetOptions;
  /** A role that has moved to another port has two relays until `closeOthers`. The later one is current. */
  #relays: readonly RoleRelay[] = [];
  #stopStatusServer: (() => void) | undefined;

  constructor(context: RelayContext, options: RelaySetOptions) {
    this.#context = context;
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#relays.length === 0;
  }

  getAddress(path: string): RelayAddress | undefined {
    return this.#relays.findLast((one) => one.path === path)?.relay.address;
  }

  status(): readonly RelayStatus[] {
    return [...new Map(this.#relays.map(({ path, relay }) => [path, relay])).values()].map((relay) => relay.status());
  }

  /**
   * Starts the relays that a plan adds. A variable shares the relay that a file has for its role.
   * Calls must not overlap.
   *
   * @throws {RequestError} If the cluster or a database refuses, or cannot be reached.
   * @throws {MappingError} If a port cannot be used.
   */
  async start({ mappings, fileRelays }: RelayPlan): Promise<void> {
    for (const { rolePath: path, port, password } of fileRelays) {
      const address = this.getAddress(path);
      if (address?.port === port && address.password.revealText() === password.revealText()) continue;
      // A changed definition can give a port to another role.
      const beforeListen = (): Promise<void> => this.#closeIf(({ relay }) => relay.address.port === port);
      await this.#startRelay('files', { path, port, password, beforeListen });
    }
    for (const { origin, rolePath: path } of mappings.filter((mapping) => mapping.kind === 'relay')) {
      if (this.getAddress(path) !== undefined) continue;
      const { firstPort, password = generatePassword() } = this.#options;
      const port = firstPort === undefined ? 0 : firstPort + this.#relays.length - fileRelays.length;
      await this.#startRelay(origin, { path, port, password });
    }
  }

  /** Closes the relays that none of the plans has, and revokes their accounts. */
  closeOthers(plans: readonly RelayPlan[]): Promise<void> {
    const variables = plans.flatMap(({ mappings }) => mappings.filter((mapping) => mapping.kind === 'relay'));
    const files = plans.flatMap(({ fileRelays }) => fileRelays);
    return this.#closeIf(({ path, relay: { address } }) => {
      if (files.some(({ rolePath, port }) => rolePath === path && port === address.port)) return false;
      return address !== this.getAddress(path) || variables.every(({ rolePath }) => rolePath !== path);
    });
  }

  async close(): Promise<void> {
    this.#stopStatusServer?.();
    await this.closeOthers([]);
  }

  async #startRelay(origin: string, options: RelayOptions): Promise<void> {
    try {
      await this.#serveStatus();
      const { Relay } = await import('./relay.ts');
      limitHeapGrowth();
      const relay = await Relay.start(this.#context, options);
      this.#relays = [...this.#relays, { path: options.path, relay }];
    } catch (error) {
      throw explainFailedStart(origin, error);
    }
  }

  async #closeIf(isUnused: (one: RoleRelay) => boolean): Promise<void> {
    const unused = this.#relays.filter(isUnused);
    this.#relays = this.#relays.filter((one) => !unused.includes(one));
    await Promise.all(unused.map(({ relay }) => relay.close()));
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

import type { Token } from '@lockstep/auth/token/lookup';
import { readOldVault } from '@lockstep/engine-system/forwarding/records';
import type { TimeMs } from '@lockstep/contract/ids';
import { readPolicy } from '@lockstep/policy/read-policy';
import type { DoorRequest } from '../../request/door.ts';
import { tokenPresented } from '../../request/gate.ts';
import type { Host } from '../../request/host.ts';
import { forwardedUnderWayMax, heldWritesMax, strangersForwardedMax, strangersWaitingMax } from './limits.ts';
import { Lines } from './line.ts';
import { OldTokens } from './old-tokens.ts';
import { TokenBindings } from './token-bindings.ts';

/** A node's in-memory forwarding state: concurrency limits and caches of the old Vault's tokens. */
export class Forwarding {
  readonly host: Host;
  readonly underWay: Lines = linesFor(forwardedUnderWayMax);
  readonly held: Lines = linesFor(heldWritesMax);
  readonly tokens: OldTokens;
  readonly bindings: TokenBindings;
  readonly #recognised = new WeakMap<DoorRequest, Token>();

  constructor(host: Host, nowMs: () => number) {
    this.host = host;
    this.tokens = new OldTokens(nowMs);
    this.bindings = new TokenBindings(nowMs);
  }

  /** Looks up a non-local token at the old Vault and stores the result for `getResolvedToken`. */
  async recognise(request: DoorRequest, now: TimeMs): Promise<void> {
    const found = await this.find(request, now);
    if (found !== undefined) this.#recognised.set(request, found);
  }

  /** Returns the token if it is valid at the old Vault and is not a local token. */
  async find(
    { token, signal, remoteAddress }: Pick<DoorRequest, 'token' | 'signal' | 'remoteAddress'>,
    now: TimeMs,
  ): Promise<Token | undefined> {
    const { host } = this;
    const vault = readOldVault(host.state(host.mounts.forwarding));
    if (token === undefined || vault?.isTrusted !== true || !host.mayCallOutside()) return undefined;
    if (tokenPresented(host, token, now) !== undefined) return undefined;
    const hasPolicy = (name: string): boolean => readPolicy(host.state(host.mounts.policy), name) !== undefined;
    return await this.tokens.find(vault, token, { now, signal, address: remoteAddress, hasPolicy });
  }

  tokenOf(request: DoorRequest): Token | undefined {
    return this.#recognised.get(request);
  }
}

function linesFor(underWayMax: number): Lines {
  return new Lines({
    known: { underWayMax, waitingMax: 0 },
    strangers: { underWayMax: strangersForwardedMax, waitingMax: strangersWaitingMax },
  });
}

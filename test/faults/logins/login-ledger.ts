import type { Lifetime, Span } from './lifetime.ts';
import type { Lost } from './unclaimed.ts';

export interface HeldToken {
  /** Name of the owning service, such as `service-17`. */
  readonly service: string;
  readonly token: string;
  readonly accessor: string;
  readonly life: Lifetime;
}

export interface HeldLease {
  readonly id: string;
  /** API path that issued the lease. */
  readonly path: string;
  readonly given: Span;
  readonly life: Lifetime;
}

/** A confirmed or possible revocation of all leases under one path. */
export interface TakenPath extends Lost {
  readonly isSure: boolean;
}

/** Records the tokens and leases issued to services, and their expected lifetimes. */
export class LoginLedger {
  readonly tokens: HeldToken[] = [];
  readonly leases: HeldLease[] = [];
  readonly lostTokens: Lost[] = [];
  readonly lostLeases: Lost[] = [];
  readonly takenPaths: TakenPath[] = [];
  readonly violations: string[] = [];
  readonly counts = { logins: 0, renewals: 0, revocations: 0, lost: 0, unserved: 0 };

  /** Records a violation if a token's state, observed during the run, contradicts its expected lifetime. */
  judge(held: HeldToken, span: Span, isAlive: boolean): void {
    const verdict = held.life.judge(span, isAlive);
    if (verdict !== 'right') this.violations.push(`${held.accessor} of ${held.service} ${verdict} during the run`);
  }
}

import type { Lifetime, Span } from './lifetime.ts';
import type { Lost } from './unclaimed.ts';

export interface HeldToken {
  /** Whose it is: `service-17`. */
  readonly service: string;
  readonly token: string;
  readonly accessor: string;
  readonly life: Lifetime;
}

export interface HeldLease {
  readonly id: string;
  /** The path that gave it out. */
  readonly path: string;
  readonly given: Span;
  readonly life: Lifetime;
}

/** All leases of one path were taken back, or may have been. */
export interface TakenPath extends Lost {
  readonly isSure: boolean;
}

/** What services were given, and what became of it, as they were told. */
export class LoginLedger {
  readonly tokens: HeldToken[] = [];
  readonly leases: HeldLease[] = [];
  readonly lostTokens: Lost[] = [];
  readonly lostLeases: Lost[] = [];
  readonly takenPaths: TakenPath[] = [];
  readonly violations: string[] = [];
  readonly counts = { logins: 0, renewals: 0, revocations: 0, lost: 0, unserved: 0 };

  /** An answer about a token on the way: it must fit what is known of it. */
  judge(held: HeldToken, span: Span, isAlive: boolean): void {
    const verdict = held.life.judge(span, isAlive);
    if (verdict !== 'right') this.violations.push(`${held.accessor} of ${held.service} ${verdict}, in the middle`);
  }
}

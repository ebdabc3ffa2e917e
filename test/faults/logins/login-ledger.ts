import type { ExpectedLifetime, RequestTimeSpan } from './lifetime.ts';
import type { RequestWithLostResponse } from './unclaimed.ts';

export interface TrackedToken {
  /** Name of the owning service, such as `service-17`. */
  readonly service: string;
  readonly token: string;
  readonly accessor: string;
  readonly lifetime: ExpectedLifetime;
}

export interface TrackedLease {
  readonly id: string;
  /** API path that issued the lease. */
  readonly path: string;
  readonly issued: RequestTimeSpan;
  readonly lifetime: ExpectedLifetime;
}

/** A confirmed or possible revocation of all leases under one path. */
export interface PrefixRevocation extends RequestWithLostResponse {
  readonly isConfirmed: boolean;
}

/** Records the tokens and leases issued to services, and their expected lifetimes. */
export class LoginLedger {
  readonly tokens: TrackedToken[] = [];
  readonly leases: TrackedLease[] = [];
  readonly lostTokens: RequestWithLostResponse[] = [];
  readonly lostLeases: RequestWithLostResponse[] = [];
  readonly prefixRevocations: PrefixRevocation[] = [];
  readonly violations: string[] = [];
  readonly counts = { logins: 0, renewals: 0, revocations: 0, lost: 0, inconclusive: 0 };

  /** Records a violation if a token's state, observed during the run, contradicts its expected lifetime. */
  judge(held: TrackedToken, span: RequestTimeSpan, isAlive: boolean): void {
    const verdict = held.lifetime.judge(span, isAlive);
    if (verdict !== 'ok') this.violations.push(`${held.accessor} of ${held.service} ${verdict} during the run`);
  }
}

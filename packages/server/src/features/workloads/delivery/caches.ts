// The results that a node keeps between deliveries. A host polls every minute, and almost nothing changes in between.
//
// An implied login is computed once for each host, with that host's own policies, links and address. The admission of a
// read depends only on the service's entity and policies, so it is computed once for all hosts of the service.
//
// The caches hold no secret's value, and no error. They omit a result that time alone could change, which is one that
// involves an access grant. These steps run in every delivery:
//
// - The pipeline authenticates the host's token.
// - The KV engine finds the latest version of each secret, which can expire without a write.
// - Each sent value counts toward its quotas.
// - The uses, and the audit line or its `poll_id`, cover each read.
//
// `test/server-simulator/workloads/kept-results.ts` computes each reused result again, and compares the two.
import type { Token } from '@lockstep/auth/token/lookup';
import type { ParsedService } from '@lockstep/service/parse-definition';
import type { ServiceRecord } from '../../../apply/services/facts.generated.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { AdmittedRequest } from '../../../request/admitted-request.ts';
import type { ObservedUse } from '../../../request/inventory/observed-use.ts';
import type { ResolvedRoute } from '../../../request/resolution.ts';
import type { Cacheable, ResultCache } from './result-cache.ts';

/** What all deliveries of a node share. */
export interface DeliveryCaches {
  /** An entry lasts while the state caches its record. */
  readonly definitions: WeakMap<ServiceRecord, ParsedService>;
  /** The implied logins, by the host's token, its address and the service. */
  readonly logins: ResultCache<ImpliedLogin>;
  /** The reads that a service's policies allow, on whichever host. */
  readonly reads: ResultCache<AllowedRead>;
}

/** An implied login that has succeeded. */
export interface ServiceLogin extends Cacheable {
  readonly kind: 'accepted';
  readonly spiffeId: string;
  /** It is not stored, and has no value that a client could present. */
  readonly token: Token;
  /** The login's entry in the access inventory, with the time of the first delivery that has checked it. */
  readonly use: ObservedUse | undefined;
  /** The latest MAC of each path's tag. See `ServiceReader`. */
  readonly macs: Map<string, { readonly version: number; readonly writtenMs: number; readonly mac: string }>;
}

/** The login can be repeated once `facts` have created or updated the service's entity. */
export interface MissingEntity extends Pick<AdmittedRequest, 'expects' | 'restoredIndex'> {
  readonly kind: 'needs-entity';
  readonly isReusable: false;
  readonly facts: readonly FactRecord[];
}

export type ImpliedLogin = ServiceLogin | MissingEntity;

/** A read that has passed admission. It has nothing of the host or the request for which it was checked. */
export interface AllowedRead extends Cacheable, Pick<AdmittedRequest, 'capability' | 'fields'> {
  readonly resolution: ResolvedRoute;
}

import type { Token } from '@lockstep/auth/token/lookup';
import type { Call, Caller, Capability, Engine, EngineRoute, Reply } from '@lockstep/contract/engine';
import type { SecretRevision } from '@lockstep/contract/secret-revision';
import type { ReadSet } from '@lockstep/contract/read-set';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import type { TransactionExpectation } from '../apply/transaction.ts';
import type { Scope } from './scope.ts';
import type { CanonicalRequestTarget, ResolvedMount } from './resolution.ts';
import type { ApiRequest } from './api-request.ts';
import type { ConflictCause } from '../apply/apply-transaction.ts';
import type { ImpliedRequest } from '@lockstep/contract/implied-request';

/** A request that has passed authentication, authorization, routing and field validation. */
export interface AdmittedRequest {
  readonly scope: Scope;
  readonly caller: (Caller & { readonly hasUsedSudo: boolean }) | undefined;
  readonly token: Token | undefined;
  readonly mount: ResolvedMount;
  readonly engine: Engine;
  readonly route: EngineRoute;
  /** The canonical path. See `CanonicalRequestTarget.storedPath`. */
  readonly storedPath: string;
  readonly target: CanonicalRequestTarget;
  /** The capability that the policies allowed. It has no meaning for a public route. */
  readonly capability: Capability;
  readonly fields: { readonly [name: string]: unknown };
  readonly call: Call;
  /** Set if the route has `authorizedAs`. These requests replace `target` and `capability` in the recorded uses. */
  readonly implied?: { readonly allowed: readonly ImpliedRequest[]; readonly audit: () => Promise<void> } | undefined;
  readonly unknownFields: readonly string[];
  /** Set if the request names policies that do not exist. */
  readonly policyWarning?: string | undefined;
  /** The token is valid, and the policies, identity and namespaces that admitted the request are unchanged. */
  readonly expects: readonly TransactionExpectation[];
  /** Collects the reads of the later steps. `call.state` records in it. */
  readonly reads: ReadSet;
  /** Log index of the last snapshot restore at the time that the request was authorized, or 0 if there was none. */
  readonly restoredIndex: number;
  /**
   * Precondition that the request's mount is unchanged. Needed when issuing a lease, whose id contains the mount path.
   */
  readonly mountsUnchanged: TransactionExpectation;
}

export interface RequestContext {
  readonly request: ApiRequest;
  readonly admitted: AdmittedRequest;
  readonly deadline: number;
}

/** The result of one attempt to commit a request. After `retry`, the attempt's decision has changed nothing. */
export type Outcome = CompletedOutcome | { readonly kind: 'retry'; readonly conflict?: ConflictCause };

export interface CompletedOutcome {
  readonly kind: 'completed';
  readonly reply: Reply;
  /** The lease that the request has created, if any. */
  readonly leased?: Lease | undefined;
  readonly revision?: SecretRevision | undefined;
  /** Set if the reply must be wrapped even if the client did not ask for that. */
  readonly wrapTtlSeconds?: number | undefined;
}

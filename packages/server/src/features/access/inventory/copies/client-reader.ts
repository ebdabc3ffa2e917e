import type { Call } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import type { AdmittedRequest } from '../../../../request/admitted-request.ts';
import {
  admitNestedRequest,
  auditNestedRead,
  buildNestedRead,
  readAdmitted,
} from '../../../../request/nested-requests.ts';
import { chargeRateLimitQuota } from '../../../../request/quotas/charge-quota.ts';
import type { Resolution } from '../../../../request/resolution.ts';
import { resolveRoute } from '../../../../request/routing/resolve-request.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import type { Scope, ScopedRequest } from '../../../../request/scope.ts';
import { resolveForwardingDestination } from '../../../api/migration/destination.ts';

export interface ReadVersion {
  readonly kind: 'read';
  readonly version: number;
  readonly fields: JsonObject;
  /** Writes the audit lines of the read. Call it before the client learns anything about `fields`. */
  readonly audit: () => Promise<void>;
}

/** `missing` also stands for a deleted or destroyed version. */
type ReadResult = ReadVersion | { readonly kind: 'denied' | 'over-quota' | 'missing' };

/**
 * Reads KV secrets for one search, if the client's own request for each would succeed. Every read passes the pipeline's
 * admission, so it obeys namespace locks, parameter constraints, required wrapping and temporary access.
 */
export class ClientReader {
  readonly #runtime: Runtime;
  readonly #call: Call;
  /** Whether each rate limit quota had room. A search counts once, so that it cannot use up the rate of services. */
  readonly #quotas = new Map<string, boolean>();

  constructor(runtime: Runtime, call: Call) {
    this.#runtime = runtime;
    this.#call = call;
  }

  /** @param version - The default is the newest. */
  async read(scope: Scope, apiPath: string, version?: number): Promise<ReadResult> {
    const request = buildNestedRead(this.#call, scope, apiPath, version === undefined ? {} : { version });
    const resolution = resolveRoute(this.#runtime, request);
    const admitted = this.#admit(request, resolution);
    if (admitted?.engine.inventory?.secrets === undefined) return { kind: 'denied' };
    if (!this.#charge(request, resolution)) return { kind: 'over-quota' };
    try {
      const { data = {}, revision } = await readAdmitted(admitted);
      const member = admitted.engine.inventory.versions?.fieldsMember;
      const fields = member === undefined ? data : getObjectField(data, member);
      assert(fields !== undefined && revision !== undefined, 'the read of a secret has its fields and its revision');
      return { kind: 'read', version: revision.version, fields, audit: this.#createAudit(request, admitted) };
    } catch (error) {
      if (error instanceof LockstepError && error.code === 'not-found') return { kind: 'missing' };
      throw error;
    }
  }

  mayList(scope: Scope, apiPath: string): boolean {
    const request = { ...buildNestedRead(this.#call, scope, apiPath, {}), operation: 'list' } as const;
    return this.#admit(request, resolveRoute(this.#runtime, request)) !== undefined;
  }

  /** A closure of `read` would keep the secret's fields in memory. */
  #createAudit(request: ScopedRequest, { mount }: AdmittedRequest): ReadVersion['audit'] {
    return () => auditNestedRead(this.#runtime, this.#call, request, mount);
  }

  #admit(request: ScopedRequest, resolution: Resolution): AdmittedRequest | undefined {
    const runtime = this.#runtime;
    const call = this.#call;
    if (resolution.kind !== 'route') return undefined;
    try {
      if (resolveForwardingDestination(runtime, request, call.now) !== undefined) return undefined;
      const admitted = admitNestedRequest(runtime, { request, resolution }, call);
      // A token with a use limit must pay for each read.
      return admitted.token?.numUses === 0 ? admitted : undefined;
    } catch (error) {
      if (error instanceof LockstepError) return undefined;
      throw error;
    }
  }

  #charge(request: ScopedRequest, resolution: Resolution): boolean {
    const { rateLimits } = this.#runtime;
    const charges = rateLimits.collect(() => chargeRateLimitQuota(this.#runtime, request, this.#call.now, resolution));
    return charges.every(([quota, client]) =>
      this.#quotas.getOrInsertComputed(JSON.stringify(quota), () => {
        try {
          rateLimits.count(quota, client);
          return true;
        } catch (error) {
          if (error instanceof LockstepError && error.code === 'rate-limited') return false;
          throw error;
        }
      }),
    );
  }
}

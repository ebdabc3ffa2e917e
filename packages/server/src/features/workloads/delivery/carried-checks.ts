// The other periodic requests of a host, which its delivery carries so that a poll is one request with one audit line.
import { LockstepError } from '@lockstep/contract/errors';
import { type DeliveryResponse, digestTrustBundle } from '@lockstep/reports/host-delivery';
import type { Revalidation } from '@lockstep/reports/revalidation';
import { spiffeMount } from '@lockstep/service/names';
import type { ApiRequest } from '../../../request/api-request.ts';
import { findTarget, readRawAsServer } from '../../../request/nested-requests.ts';
import { type DeliveryContext, formatError, sendPart } from './host-requests.ts';

export interface RequestedChecks {
  readonly revalidate: ApiRequest['data'] | undefined;
  readonly trust_bundle: string | undefined;
}

export interface CheckResults {
  readonly data: Pick<DeliveryResponse, 'holders' | 'trust_bundle_confirmed'>;
  /** For the audit line. The host learns the reason from a revalidation of its own. */
  readonly revalidationError: string | undefined;
  /** True if all that the host has asked about is unchanged. */
  readonly isConfirmed: boolean;
}

export async function runChecks(
  context: DeliveryContext,
  { revalidate, trust_bundle: digest }: RequestedChecks,
): Promise<CheckResults> {
  const [revalidated, isBundleConfirmed] = await Promise.all([
    revalidate && sendPart(context, 'sys/revalidate', revalidate),
    digest === undefined ? undefined : isCurrentBundle(context, digest),
  ]);
  const holders = revalidated?.reply?.data?.['holders'] as readonly Revalidation[] | undefined;
  const error = revalidated?.error;
  return {
    data: { holders, trust_bundle_confirmed: isBundleConfirmed },
    revalidationError: error && formatError(error),
    isConfirmed: error === undefined && isBundleConfirmed !== false && (holders ?? []).every(isConfirmedHolder),
  };
}

function isConfirmedHolder({ valid, changed, lease_ttls: ttls }: Revalidation): boolean {
  return valid && changed.length === 0 && !ttls.includes(0);
}

/** The bundle is public, so no policy applies. */
async function isCurrentBundle({ runtime, scope, call }: DeliveryContext, digest: string): Promise<boolean> {
  const target = findTarget(runtime, scope, 'read', `${spiffeMount}trust_bundle/web`);
  if (target?.mount.engine.describeSvid === undefined) return false;
  try {
    const bundle = await readRawAsServer(runtime, call, target);
    return bundle !== undefined && digestTrustBundle(bundle) === digest;
  } catch (error) {
    // The host reads the bundle itself, and so learns the reason.
    if (error instanceof LockstepError) return false;
    throw error;
  }
}

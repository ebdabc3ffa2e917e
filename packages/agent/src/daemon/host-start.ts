// The start of an enrolled host that has services. A whole fleet may start at once, so each host sends few batches:
//
// 1. The host logs in (host-login.ts).
// 2. It requests the delivery of its services (service/delivery-client.ts). The same batch reads the SPIFFE trust
//    bundle, which must precede an SVID.
// 3. The services obtain their SVIDs and leases, and write their files.
// 4. The host sends its first report (host-report.ts). The same batch reads the cluster's members, and reports which
//    trust bundles the services hold.
//
// The three minor requests of steps 2 and 4 would each need a batch of their own. This file times them.
import { spiffeMount } from '@lockstep/service/names';
import type { BundleSubscription } from '../certificates/trust-bundles.ts';
import type { AgentContext } from '../workload/context.ts';
import type { HostSession } from '../workload/options.ts';

/** Time for which minor requests wait for a host's first report. It covers the start of a large fleet. */
const hostStartMsMax = 300_000;
/**
 * Time for which a trust bundle is kept before a service uses it.
 * It ends before the first poll of the default interval.
 */
const earlyBundleLifetimeMs = 45_000;

/**
 * Lets the minor requests of a host's start share the batches that the host sends anyway.
 *
 * @param ended - Aborts when the host sends its first report, or stops.
 */
export function combineStartRequests(context: AgentContext, host: HostSession, ended: AbortSignal): void {
  const { members, reports } = context;

  // Step 2: read the trust bundle as soon as the login succeeds. The login reports its own failure.
  const subscribing = host.getToken().then(
    () => subscribeToBundle(context),
    () => undefined,
  );

  // Step 3: a service that needs the bundle subscribes to it itself, so the early subscription may end.
  const releaseBundle = (): void => {
    void subscribing.then((subscription) => subscription?.unsubscribe());
  };
  const bundleTimer = setTimeout(releaseBundle, earlyBundleLifetimeMs).unref();

  // Step 4: hold the other two requests until the first report, or until the start has taken too long.
  members.postpone(hostStartMsMax);
  reports.setPaused(true);
  const endStart = (): void => {
    clearTimeout(bundleTimer);
    clearTimeout(startTimer);
    ended.removeEventListener('abort', endStart);
    members.postpone(0);
    reports.setPaused(false);
    releaseBundle();
  };
  const startTimer = setTimeout(endStart, hostStartMsMax).unref();
  ended.addEventListener('abort', endStart);
}

/** Subscribes to the trust bundle of the services' SPIFFE mount, and reads it at once. */
function subscribeToBundle({ bundles, client }: AgentContext): BundleSubscription {
  const location = { kind: 'spiffe', mount: spiffeMount.slice(0, -1), client } as const;
  const subscription = bundles.subscribe(location, () => undefined);
  // The first poll waits for a timer, and could miss the batch. It joins this read, and retries a failure.
  subscription.polled.read().catch(() => undefined);
  return subscription;
}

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
 * Lets the minor requests of an enrolled host's start share the batches that the host sends anyway. The SPIFFE trust
 * bundle, which must precede an SVID, is read with the first delivery.
 * The read of the members and the reports of bundles wait for the host's report.
 *
 * @param ended - Aborts when the host sends its first report, or stops.
 */
export function combineStartRequests(context: AgentContext, host: HostSession, ended: AbortSignal): void {
  const { bundles, client, members, reports } = context;
  const location = { kind: 'spiffe', mount: spiffeMount.slice(0, -1), client } as const;
  const subscribe = (): BundleSubscription => {
    const subscription = bundles.subscribe(location, () => undefined);
    // The first poll waits for a timer, and could miss the batch. It joins this read, and retries a failure.
    subscription.polled.read().catch(() => undefined);
    return subscription;
  };
  // The host's login reports its own failure.
  const subscribing = host.getToken().then(subscribe, () => undefined);
  const unsubscribe = (): void => void subscribing.then((subscription) => subscription?.unsubscribe());
  const end = (): void => {
    for (const timer of timers) clearTimeout(timer);
    ended.removeEventListener('abort', end);
    members.postpone(0);
    reports.setPaused(false);
    unsubscribe();
  };
  const timers = [setTimeout(unsubscribe, earlyBundleLifetimeMs).unref(), setTimeout(end, hostStartMsMax).unref()];
  ended.addEventListener('abort', end);
  members.postpone(hostStartMsMax);
  reports.setPaused(true);
}

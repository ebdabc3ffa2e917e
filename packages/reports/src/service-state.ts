import type { HostServiceReport } from './service-reports.ts';

/** Returns the label of a service on one host. Without a health check, nobody knows whether its program runs. */
export function formatServiceState({
  ready,
  healthy,
}: Pick<HostServiceReport, 'ready' | 'healthy'>): 'healthy' | 'delivered' | 'not ready' {
  if (!ready) return 'not ready';
  return healthy === true ? 'healthy' : 'delivered';
}

import type { JSX } from 'preact';
import { useEffect, useId, useState } from 'preact/hooks';
import { type MetricsSample, fetchMetrics, computeRates, type NodeRates as Rate } from '../api/metrics.ts';
import { useSession } from '../api/session.ts';
import type { ApiError } from '../api/request.ts';
import { toApiError } from '../api/use-query.ts';
import { Chart } from '../components/chart.tsx';
import { ApiErrorNotice } from '../components/notices.tsx';

const pollIntervalMs = 2_000;
/** Number of samples retained for each node: at least ten minutes at the poll interval. */
const samplesMax = 300;

/** Live charts of the metrics since the page was opened. Behind a load balancer, each node that answers has its own. */
export function NodeMetricsCharts(): JSX.Element {
  const session = useSession();
  const [ratesByNode, setRatesByNode] = useState<ReadonlyMap<string, readonly Rate[]>>(new Map());
  const [loadError, setLoadError] = useState<ApiError>();
  useEffect(() => {
    const controller = new AbortController();
    const latestByNode = new Map<string, MetricsSample>();
    const sample = async (): Promise<void> => {
      const after = await fetchMetrics(session, controller.signal);
      const { nodeName } = after;
      const before = latestByNode.get(nodeName);
      latestByNode.set(nodeName, after);
      const rate = before && computeRates(before, after);
      setRatesByNode((all) => {
        const earlier = all.get(nodeName) ?? [];
        return new Map(all).set(nodeName, rate === undefined ? earlier : [...earlier.slice(1 - samplesMax), rate]);
      });
      setLoadError(undefined);
    };
    const scheduleNext = (): void => {
      if (!controller.signal.aborted) setTimeout(poll, pollIntervalMs);
    };
    const poll = (): void => {
      sample().then(
        () => scheduleNext(),
        (error: unknown) => {
          setLoadError(toApiError(error));
          // Stop polling if permission is denied.
          if (toApiError(error).status !== 403) scheduleNext();
        },
      );
    };
    poll();
    return () => controller.abort();
  }, []);
  return (
    <section>
      <h2>Node metrics</h2>
      {loadError === undefined ? null : <ApiErrorNotice error={loadError} resource="this node's metrics" />}
      {loadError?.status === 403
        ? null
        : [...ratesByNode].map(([name, rates]) => <NodeCharts key={name} name={name} rates={rates} />)}
    </section>
  );
}

function NodeCharts({ name, rates }: { readonly name: string; readonly rates: readonly Rate[] }): JSX.Element {
  const id = useId();
  const times = rates.map(({ atMs }) => atMs / 1000);
  const latest = rates.at(-1);
  return (
    <section aria-labelledby={id}>
      <h3 id={id}>{name || 'A node that does not report its name'}</h3>
      {latest === undefined ? null : <small>Last sample at {new Date(latest.atMs).toLocaleTimeString()}</small>}
      <div class="charts">
        <Chart title="Requests per second" times={times} values={rates.map((rate) => rate.requestsPerSecond)} />
        <Chart title="Mean latency (ms)" times={times} values={rates.map((rate) => rate.millisecondsPerRequest)} />
        <Chart title="Log entries per second" times={times} values={rates.map((rate) => rate.commitsPerSecond)} />
        <Chart title="CPU (% of one core)" times={times} values={rates.map((rate) => rate.processorPercent)} />
      </div>
    </section>
  );
}

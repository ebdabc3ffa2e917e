import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type MetricsSample, fetchMetrics, computeRates, type NodeRates as Rate } from '../api/metrics.ts';
import { useSession } from '../api/session.ts';
import type { ApiError } from '../api/request.ts';
import { toApiError } from '../api/use-query.ts';
import { Chart } from '../components/chart.tsx';
import { ApiErrorNotice } from '../components/notices.tsx';

const pollIntervalMs = 2_000;
/** Number of samples retained: ten minutes at the poll interval. */
const samplesMax = 300;

/** Live charts of the serving node's metrics since the page was opened. */
export function NodeMetricsCharts(): JSX.Element {
  const session = useSession();
  const [rates, setRates] = useState<readonly Rate[]>([]);
  const [loadError, setLoadError] = useState<ApiError>();
  useEffect(() => {
    const controller = new AbortController();
    let before: MetricsSample | undefined;
    const sample = async (): Promise<void> => {
      const after = await fetchMetrics(session, controller.signal);
      const rate = before && computeRates(before, after);
      if (rate !== undefined) setRates((all) => [...all.slice(1 - samplesMax), rate]);
      before = after;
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
  const times = rates.map(({ atMs }) => atMs / 1000);
  return (
    <section>
      <h2>Node metrics</h2>
      {loadError === undefined ? null : <ApiErrorNotice error={loadError} resource="this node's metrics" />}
      <div class="charts" hidden={loadError?.status === 403}>
        <Chart title="Requests per second" times={times} values={rates.map((rate) => rate.requestsPerSecond)} />
        <Chart title="Mean latency (ms)" times={times} values={rates.map((rate) => rate.millisecondsPerRequest)} />
        <Chart title="Log entries per second" times={times} values={rates.map((rate) => rate.commitsPerSecond)} />
        <Chart title="CPU (% of one core)" times={times} values={rates.map((rate) => rate.processorPercent)} />
      </div>
    </section>
  );
}

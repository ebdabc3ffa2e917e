import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Look, lookAtNode, ratesBetween, type Rates as Rate } from '../api/metrics.ts';
import { useSession } from '../api/session.ts';
import type { Refusal } from '../api/ask.ts';
import { refusalOf } from '../api/use-read.ts';
import { Chart } from '../components/chart.tsx';
import { Refused } from '../components/notices.tsx';

const lookEveryMs = 2_000;
/** Number of samples retained: ten minutes at the poll interval. */
const ratesKept = 300;

/** Live charts of the serving node's metrics since the page was opened. */
export function Rates(): JSX.Element {
  const session = useSession();
  const [rates, setRates] = useState<readonly Rate[]>([]);
  const [trouble, setTrouble] = useState<Refusal>();
  useEffect(() => {
    const gone = new AbortController();
    let before: Look | undefined;
    const look = async (): Promise<void> => {
      const after = await lookAtNode(session, gone.signal);
      const rate = before && ratesBetween(before, after);
      if (rate !== undefined) setRates((all) => [...all.slice(1 - ratesKept), rate]);
      before = after;
      setTrouble(undefined);
    };
    const later = (): void => {
      if (!gone.signal.aborted) setTimeout(again, lookEveryMs);
    };
    const again = (): void => {
      look().then(
        () => later(),
        (error: unknown) => {
          setTrouble(refusalOf(error));
          // Stop polling if permission is denied.
          if (refusalOf(error).status !== 403) later();
        },
      );
    };
    again();
    return () => gone.abort();
  }, [session.token]);
  const times = rates.map(({ atMs }) => atMs / 1000);
  return (
    <section>
      <h2>Node metrics</h2>
      {trouble === undefined ? null : <Refused error={trouble} where="this node's metrics" />}
      <div class="charts" hidden={trouble?.status === 403}>
        <Chart title="Requests per second" times={times} values={rates.map((rate) => rate.requestsPerSecond)} />
        <Chart title="Mean latency (ms)" times={times} values={rates.map((rate) => rate.millisecondsPerRequest)} />
        <Chart title="Log entries per second" times={times} values={rates.map((rate) => rate.commitsPerSecond)} />
        <Chart title="CPU (% of one core)" times={times} values={rates.map((rate) => rate.processorPercent)} />
      </div>
    </section>
  );
}

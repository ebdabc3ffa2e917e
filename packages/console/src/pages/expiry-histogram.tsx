import type { JSX } from 'preact';
import { useNow } from '../components/time.tsx';

export interface TimeRange {
  readonly fromMs: number;
  readonly untilMs: number;
}

const columnsMax = 46;
const dayMs = 86_400_000;

/** Histogram of upcoming certificate expirations, with selectable columns. */
export function ExpiryHistogram({
  expiryTimes,
  days,
  chosen,
  onChoose,
}: {
  readonly expiryTimes: readonly number[];
  readonly days: number;
  readonly chosen: TimeRange | undefined;
  readonly onChoose: (span: TimeRange | undefined) => void;
}): JSX.Element {
  const now = useNow(60_000);
  const columns = bucketByExpiry(expiryTimes, { now, days });
  const countMax = Math.max(1, ...columns.map(({ count }) => count));
  return (
    <figure class="histogram">
      <div class="columns" role="group" aria-label={`Certificates expiring in the next ${days} days`}>
        {columns.map(({ fromMs, untilMs, count }, index) => {
          // The columns move with the time, and the chosen range does not.
          const isChosen = chosen !== undefined && Math.abs(chosen.fromMs - fromMs) < (untilMs - fromMs) / 2;
          const when = `${formatDay(fromMs)}${untilMs - fromMs > 1.5 * dayMs ? ` to ${formatDay(untilMs - 1)}` : ''}`;
          return (
            <button
              key={index}
              type="button"
              class={index < columns.length / 10 ? 'soon' : undefined}
              disabled={count === 0 && !isChosen}
              aria-pressed={isChosen}
              aria-label={`${count} on ${when}`}
              title={`${count} on ${when}`}
              onClick={() => onChoose(isChosen ? undefined : { fromMs, untilMs })}
            >
              <span style={{ height: `${(count / countMax) * 100}%` }} />
            </button>
          );
        })}
      </div>
      <figcaption aria-hidden="true">
        {[0, 0.25, 0.5, 0.75, 1].map((part) => (
          <span key={part}>{part === 0 ? 'now' : formatDay(now + part * days * dayMs)}</span>
        ))}
      </figcaption>
    </figure>
  );
}

export function bucketByExpiry(
  expiryTimes: readonly number[],
  { now, days }: { readonly now: number; readonly days: number },
): readonly (TimeRange & { readonly count: number })[] {
  const count = Math.min(columnsMax, Math.max(days, 28));
  const bucketMs = (days * dayMs) / count;
  const counts = Array.from({ length: count }, () => 0);
  for (const end of expiryTimes) {
    const index = Math.floor((end - now) / bucketMs);
    if (index >= 0 && index < count) counts[index] = (counts[index] ?? 0) + 1;
  }
  return counts.map((count, index) => ({
    fromMs: now + index * bucketMs,
    untilMs: now + (index + 1) * bucketMs,
    count,
  }));
}

function formatDay(ms: number): string {
  return new Date(ms).toLocaleDateString(undefined, { day: 'numeric', month: 'short' });
}

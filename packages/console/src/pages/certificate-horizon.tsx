import type { JSX } from 'preact';
import { useNow } from '../components/time.tsx';

export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

const columnsMax = 46;
const dayMs = 86_400_000;

/** Histogram of upcoming certificate expirations, with selectable columns. */
export function Horizon({
  ends,
  days,
  chosen,
  onChoose,
}: {
  readonly ends: readonly number[];
  readonly days: number;
  readonly chosen: Span | undefined;
  readonly onChoose: (span: Span | undefined) => void;
}): JSX.Element {
  const now = useNow(60_000);
  const columns = columnsOf(ends, { now, days });
  const most = Math.max(1, ...columns.map(({ count }) => count));
  return (
    <figure class="horizon">
      <div class="columns" role="group" aria-label={`Certificates expiring in the next ${days} days`}>
        {columns.map(({ fromMs, untilMs, count }, at) => {
          const isChosen = chosen?.fromMs === fromMs;
          const when = `${dayOf(fromMs)}${untilMs - fromMs > 1.5 * dayMs ? ` to ${dayOf(untilMs - 1)}` : ''}`;
          return (
            <button
              key={at}
              type="button"
              class={at < columns.length / 10 ? 'soon' : undefined}
              disabled={count === 0}
              aria-pressed={isChosen}
              aria-label={`${count} on ${when}`}
              title={`${count} on ${when}`}
              onClick={() => onChoose(isChosen ? undefined : { fromMs, untilMs })}
            >
              <span style={{ height: `${(count / most) * 100}%` }} />
            </button>
          );
        })}
      </div>
      <figcaption aria-hidden="true">
        {[0, 0.25, 0.5, 0.75, 1].map((part) => (
          <span key={part}>{part === 0 ? 'now' : dayOf(now + part * days * dayMs)}</span>
        ))}
      </figcaption>
    </figure>
  );
}

export function columnsOf(
  ends: readonly number[],
  { now, days }: { readonly now: number; readonly days: number },
): readonly (Span & { readonly count: number })[] {
  const count = Math.min(columnsMax, Math.max(days, 28));
  const wide = (days * dayMs) / count;
  const counts = Array.from({ length: count }, () => 0);
  for (const end of ends) {
    const at = Math.floor((end - now) / wide);
    if (at >= 0 && at < count) counts[at] = (counts[at] ?? 0) + 1;
  }
  return counts.map((count, at) => ({ fromMs: now + at * wide, untilMs: now + (at + 1) * wide, count }));
}

function dayOf(ms: number): string {
  return new Date(ms).toLocaleDateString(undefined, { day: 'numeric', month: 'short' });
}

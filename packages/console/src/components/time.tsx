import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

const units: readonly (readonly [seconds: number, name: string])[] = [
  [365 * 86_400, 'year'],
  [86_400, 'day'],
  [3_600, 'hour'],
  [60, 'minute'],
  [1, 'second'],
];

/** Formats a duration in a single unit, such as `3 days`. Picks the largest unit for which the number is at least 2. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(Math.abs(ms) / 1000));
  const [size, name] = units.find(([size]) => seconds >= 2 * size) ?? [1, 'second'];
  const count = Math.floor(seconds / size);
  return `${count} ${name}${count === 1 ? '' : 's'}`;
}

export function useNow(intervalMs = 1000): number {
  const [now, setNow] = useState(() => Date.now());
  useEffect(() => {
    const tick = setInterval(() => setNow(Date.now()), intervalMs);
    return () => clearInterval(tick);
  }, [intervalMs]);
  return now;
}

/** Formats a timestamp in the user's locale. The `medium` style includes seconds. */
export function formatLocalTime(ms: number, timeStyle: 'short' | 'medium' = 'short'): string {
  return Number.isFinite(ms) ? new Date(ms).toLocaleString(undefined, { dateStyle: 'medium', timeStyle }) : '';
}

/** Progress bar for the remaining lifetime of a session, lease or certificate. */
export function ExpiryBar({ fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number }): JSX.Element {
  const now = useNow();
  const left = Math.min(1, Math.max(0, (untilMs - now) / Math.max(1, untilMs - fromMs)));
  const state = left === 0 ? 'over' : left < 0.2 ? 'late' : 'well';
  const label = left === 0 ? `expired ${formatDuration(now - untilMs)} ago` : `${formatDuration(untilMs - now)} left`;
  return (
    <span class={`expiry-bar ${state}`} title={formatLocalTime(untilMs)}>
      <span class="track" aria-hidden="true">
        <span class="left" style={{ width: `${(left * 100).toFixed(1)}%` }} />
      </span>
      <span class="muted">{label}</span>
    </span>
  );
}

/** Shows an RFC 3339 time as `3 days ago` or `in 3 days`, with the date as its tooltip. */
export function RelativeTime({ time }: { readonly time: string }): JSX.Element {
  const ms = Date.parse(time);
  // Between two ticks, a recent event would appear to be in the future.
  const ageMs = Math.max(useNow(30_000), Date.now()) - ms;
  return (
    <time class="timestamp" dateTime={time} title={formatLocalTime(ms)}>
      {ageMs < 0 ? `in ${formatDuration(ageMs)}` : `${formatDuration(ageMs)} ago`}
    </time>
  );
}

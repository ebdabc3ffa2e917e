import type { Report } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { formatCount } from '../components/count.ts';
import { Tabs } from '../components/navigation.tsx';
import { formatDuration, formatLocalTime } from '../components/time.tsx';

/** States the period that a report covers, the gaps in its record, and the server's notes on its limits. */
export function EvidenceNote({ evidence, notes }: Pick<Report, 'evidence' | 'notes'>): JSX.Element {
  const { gaps, gap_count: gapCount, is_complete: isComplete } = evidence;
  const periodMs = Date.parse(evidence.period_end) - Date.parse(evidence.period_start);
  return (
    <div class={isComplete ? 'evidence' : 'evidence late'} role="note" aria-label="Evidence">
      <p>
        Based on the uses recorded in the {formatDuration(periodMs)} from{' '}
        {formatRange(evidence.period_start, evidence.period_end)}
        {isComplete ? ', without gaps' : ''}. A use can be up to an hour later than shown.
      </p>
      {isComplete ? null : (
        <details>
          <summary>The record has {formatCount(gapCount, 'gap')}, so uses may be missing</summary>
          <ul>
            {gaps.map(({ start, end, reason }) => (
              <li>
                {formatRange(start, end)}: {reason}
              </li>
            ))}
            {gapCount > gaps.length ? <li>And {formatCount(gapCount - gaps.length, 'earlier gap')}.</li> : null}
          </ul>
        </details>
      )}
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
    </div>
  );
}

function formatRange(start: string, end: string): string {
  return `${formatLocalTime(Date.parse(start))} to ${formatLocalTime(Date.parse(end))}`;
}

const dayMs = 86_400_000;
const periods = [
  { since: '30d', days: 30, name: '30 days' },
  { since: '90d', days: 90, name: '90 days' },
  { since: '365d', days: 365, name: 'One year' },
  { since: '', days: 0, name: 'Whole record' },
];

interface PeriodTabsProps {
  readonly href: string;
  readonly since: string;
  /** Omits the periods that are longer than this record, for a report that refuses them. */
  readonly within?: Report['evidence'] | undefined;
}

/** Selects the query parameter `since` of the page at `href`. */
export function PeriodTabs({ href, since, within }: PeriodTabsProps): JSX.Element {
  const recordMs = within === undefined ? Infinity : Date.parse(within.period_end) - Date.parse(within.record_start);
  const links = periods
    .filter(({ days }) => days * dayMs <= recordMs)
    .map((period) => ({ name: period.name, href: `${href}?since=${period.since}` }));
  return <Tabs label="Period" links={links} current={`${href}?since=${since}`} />;
}

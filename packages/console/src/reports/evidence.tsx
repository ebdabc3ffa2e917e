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

const periods = { '30d': '30 days', '90d': '90 days', '365d': 'One year', '': 'Whole record' };

/** Selects the query parameter `since` of the page at `href`. */
export function PeriodTabs({ href, since }: { readonly href: string; readonly since: string }): JSX.Element {
  const links = Object.entries(periods).map(([value, name]) => ({ name, href: `${href}?since=${value}` }));
  return <Tabs label="Period" links={links} current={`${href}?since=${since}`} />;
}

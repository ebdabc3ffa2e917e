import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { hasStatus, type Requester } from '../../api/request.ts';
import { type Session, useSession } from '../../api/session.ts';
import { toApiError, type QueryState, useQuery } from '../../api/use-query.ts';
import { formatCount } from '../../components/count.ts';
import { listAccessRequests, useFirstAccessRequest } from '../access-requests.tsx';
import { accessChecks, accessRequestCheck } from './access-checks.ts';
import { type Check, checks, type Finding } from './checks.ts';
import { publicCertificateCheck } from './public-certificates.ts';
import { serviceChecks } from './service-checks.ts';
import { CheckTime } from '../../components/check-time.tsx';

/** In the order of the page. */
const states = ['Attention', 'Not checked', 'Incomplete', 'Checking', 'OK'] as const;
const detailsMax = 5;
const deniedSummary = 'Permission denied';
/** Each round adds about a dozen entries to the audit log. */
const pollIntervalMs = 30_000;

interface Result extends Pick<Finding, 'summary' | 'details'> {
  readonly check: Check;
  readonly state: (typeof states)[number];
}

/** Runs the checks that the token may run, shows the worst results first, and names the other checks. */
export function AttentionList(): JSX.Element {
  const session = useSession();
  useAccessRequestPoll();
  const relevant = [...serviceChecks, accessRequestCheck, ...checks, publicCertificateCheck, ...accessChecks].filter(
    (one) => one.applies?.(session) !== false,
  );
  const allowed = relevant.filter(({ isAllowed }) => isAllowed(session.permissions, session.mounts));
  const skipped = relevant.filter((check) => !allowed.includes(check)).map(({ title }) => title.toLowerCase());
  const [found, round] = useResults(allowed);
  const results = found.toSorted((a, b) => states.indexOf(a.state) - states.indexOf(b.state));
  const [style, verdict] = summarize(results);
  return (
    <section class="attention" aria-label="Checks">
      <p class={`verdict ${style}`} role="status">
        <strong>{verdict}</strong>
      </p>
      <CheckTime query={round} />
      <ul class="rows checks" aria-label="Status">
        {results.map((result) => (
          <ResultRow key={result.check.title} {...result} />
        ))}
      </ul>
      {skipped.length === 0 ? null : <small>Your policies do not allow checking: {skipped.join(', ')}.</small>}
    </section>
  );
}

/** Looks for the first request that an approver can see. Until then, the requests' check does not apply to her. */
function useAccessRequestPoll(): void {
  const { request, usesAccessRequests } = useSession();
  const [query] = useQuery(
    String(usesAccessRequests),
    async (signal) => (usesAccessRequests ? undefined : await listAccessRequests(request, { limit: 1 }, signal)),
    pollIntervalMs,
  );
  useFirstAccessRequest(query.kind === 'loaded' ? query.value : undefined);
}

/** Returns each result as soon as it is known, and the state of the whole round. */
function useResults(allowed: readonly Check[]): readonly [readonly Result[], QueryState<unknown>] {
  const session = useSession();
  const [results, setResults] = useState<ReadonlyMap<Check, Result>>(new Map());
  const runAll = (signal: AbortSignal): Promise<unknown> => {
    const store = (result: Result): void => {
      if (!signal.aborted) setResults((earlier) => new Map(earlier).set(result.check, result));
    };
    // Repeating a denied check would only add to the audit log.
    const due = allowed.filter((check) => results.get(check)?.summary !== deniedSummary);
    return Promise.all(due.map((check) => runCheck(check, session, signal).then(store)));
  };
  const [round] = useQuery(allowed.map(({ title }) => title).join(), runAll, pollIntervalMs);
  return [allowed.map((check) => results.get(check) ?? { check, state: 'Checking', summary: '' }), round];
}

async function runCheck(check: Check, session: Session, signal: AbortSignal): Promise<Result> {
  const request: Requester = (path, options) => session.request(path, { ...options, signal });
  try {
    const { needsAttention, isIncomplete = false, ...text } = await check.run(request, Date.now(), session);
    return { ...text, check, state: needsAttention ? 'Attention' : isIncomplete ? 'Incomplete' : 'OK' };
  } catch (error) {
    const summary = hasStatus(error, 403) ? deniedSummary : toApiError(error).message;
    return { check, state: 'Not checked', summary };
  }
}

function summarize(results: readonly Result[]): readonly [style: string, text: string] {
  const count = (wanted: Result['state']): number => results.filter(({ state }) => state === wanted).length;
  const problems = count('Attention');
  const unknown = count('Not checked') + count('Incomplete');
  if (results.length === 0) return ['unknown', 'Nothing was checked'];
  if (count('Checking') > 0) return ['unknown', 'Checking …'];
  if (problems + unknown === 0) return ['', `${formatCount(results.length, 'check')} passed`];
  if (problems === 0) return ['unknown', `${formatCount(unknown, 'check')} could not be completed`];
  const rest = unknown === 0 ? '' : `, and ${unknown} could not be completed`;
  return ['no', `${formatCount(problems, 'check')} ${problems === 1 ? 'needs' : 'need'} attention${rest}`];
}

function ResultRow({ check: { title, href }, state, summary, details = [] }: Result): JSX.Element {
  return (
    <li class={state === 'OK' ? 'ok' : state === 'Attention' ? 'late' : undefined}>
      <span class="state">{state}</span>
      <div>
        <p class="title">
          {state === 'Checking' ? <span>{title}</span> : <a href={href}>{title}</a>}
          <span class={state === 'Attention' ? undefined : 'muted'}>{summary}</span>
        </p>
        {details.slice(0, detailsMax).map((detail) =>
          typeof detail === 'string' ? (
            <small>{detail}</small>
          ) : (
            <small>
              <a href={detail.href}>{detail.name}</a>: {detail.text}
            </small>
          ),
        )}
        {details.length > detailsMax ? <small>And {details.length - detailsMax} more.</small> : null}
      </div>
    </li>
  );
}

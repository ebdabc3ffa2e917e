import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { type QueryState, useQuery } from '../../api/use-query.ts';
import { buildLink } from '../../router.ts';
import { type Check, checks, type Finding } from './checks.ts';

const guides = [
  { id: 'ca', title: 'Certificate authority', text: 'Issue short-lived TLS certificates.' },
  { id: 'database', title: 'Database', text: 'Give each client its own expiring account.' },
  { id: 'kubernetes', title: 'Kubernetes login', text: 'Let pods log in with their service accounts.' },
];
const detailsMax = 5;

/** Shows what needs attention, and links to the guided setups. */
export function HomePage(): JSX.Element {
  const { namespace } = useSession();
  return (
    <>
      <h1>Home</h1>
      <ul class="rows checks" aria-label="Status">
        {checks
          .filter(({ isRootOnly }) => !isRootOnly || namespace === '')
          .map((check) => (
            <CheckRow key={check.title} check={check} />
          ))}
      </ul>
      <section>
        <h2>Guided setup</h2>
        <div class="side-by-side">
          {guides.map(({ id, title, text }) => (
            <a key={id} class="panel card" href={buildLink('setup', [id])}>
              <strong>{title}</strong>
              <span class="muted">{text}</span>
            </a>
          ))}
        </div>
      </section>
    </>
  );
}

function describeResult(result: QueryState<Finding>): {
  readonly style: string;
  readonly state: string;
  readonly summary: string;
} {
  if (result.kind === 'loading') return { style: '', state: '', summary: 'Checking …' };
  if (result.kind === 'failed')
    return {
      style: '',
      state: 'Not checked',
      summary: result.error.status === 403 ? 'Your policies do not allow this check' : result.error.message,
    };
  const { needsAttention, summary } = result.value;
  return needsAttention ? { style: 'late', state: 'Attention', summary } : { style: 'ok', state: 'OK', summary };
}

function CheckRow({ check: { title, href, run } }: { readonly check: Check }): JSX.Element {
  const { request } = useSession();
  const [result] = useQuery(title, (signal) =>
    run((path, options) => request(path, { ...options, signal }), Date.now()),
  );
  const { style, state, summary } = describeResult(result);
  const details = result.kind === 'loaded' ? (result.value.details ?? []) : [];
  return (
    <li class={style}>
      <span class="state">{state}</span>
      <div>
        <p class="title">
          {result.kind === 'loaded' ? <a href={href}>{title}</a> : <span>{title}</span>}
          <span class={style === 'late' ? undefined : 'muted'}>{summary}</span>
        </p>
        {details.slice(0, detailsMax).map((detail) => (
          <small class="mono">{detail}</small>
        ))}
        {details.length > detailsMax ? <small>And {details.length - detailsMax} more.</small> : null}
      </div>
    </li>
  );
}

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Certificate, listCertificates, listMountsByType } from '../api/pki.ts';
import { useSession } from '../api/session.ts';
import { usePages } from '../api/use-pages.ts';
import { useQuery } from '../api/use-query.ts';
import { CheckTime } from '../components/check-time.tsx';
import { IfAllowed } from '../components/if-allowed.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice, NoItems } from '../components/notices.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { SearchBox } from '../components/search-box.tsx';
import { buildLink, type HashRoute } from '../router.ts';
import { CertificateTable } from './certificate-table.tsx';
import { ExpiryHistogram, type TimeRange } from './expiry-histogram.tsx';
import { IssueCertificateButton } from './issue-certificate.tsx';
import { IssuersView } from './issuers.tsx';

/** Renders `#/certificates/MOUNT` and `#/certificates/MOUNT/issuers`. */
export function CertificatesPage({ parts }: HashRoute): JSX.Element {
  const session = useSession();
  const [mounts] = useQuery('pki mounts', (signal) => listMountsByType(session, 'pki', signal));
  if (mounts.kind === 'failed') return <ApiErrorNotice error={mounts.error} resource="the mounts" />;
  if (mounts.kind === 'loading') return <LoadingIndicator resource="PKI mounts" />;
  const [first] = mounts.value;
  if (first === undefined)
    return (
      <>
        <h1>Certificates</h1>
        <EmptyState title="No accessible certificate authority">
          <IfAllowed path="sys/mounts/">
            <a href={buildLink('setup', ['ca'])}>Set up a certificate authority</a>
          </IfAllowed>
        </EmptyState>
      </>
    );
  const mount = parts[0] || first;
  if (!mounts.value.includes(mount))
    return (
      <>
        <h1>Certificates</h1>
        <EmptyState title={`No certificate authority that you may use is at ${mount}`}>
          <a href={buildLink('certificates')}>Show the others</a>
        </EmptyState>
      </>
    );
  const showsIssuers = parts[1] === 'issuers';
  return (
    <>
      <h1>Certificates</h1>
      {mounts.value.length > 1 ? (
        <nav class="choice" aria-label="Authorities">
          {mounts.value.map((path) => (
            <a
              key={path}
              href={buildLink('certificates', [path, ...parts.slice(1)])}
              aria-current={path === mount ? 'page' : undefined}
            >
              {path}
            </a>
          ))}
        </nav>
      ) : null}
      <nav class="choice" aria-label="Views">
        <a href={buildLink('certificates', [mount])} aria-current={showsIssuers ? undefined : 'page'}>
          Issued
        </a>
        <a href={buildLink('certificates', [mount, 'issuers'])} aria-current={showsIssuers ? 'page' : undefined}>
          Issuers
        </a>
      </nav>
      {showsIssuers ? <IssuersView key={mount} mount={mount} type="pki" /> : <Issued key={mount} mount={mount} />}
    </>
  );
}

/** Shows the inventory, or only the way to issue a certificate if the token may not list them. */
function Issued({ mount }: { readonly mount: string }): JSX.Element {
  const { can } = useSession().permissions;
  if (can(`${mount}/certs/detailed/`, 'list')) return <Inventory mount={mount} />;
  return (
    <>
      <NoItems noun="issued certificates" reason="not-allowed" />
      <div class="buttons">
        <IssueCertificateButton mount={mount} />
      </div>
    </>
  );
}

const rowsPerStep = 100;
/** The chart needs more certificates than the table shows. */
const chartedPerStep = 1_000;
const expiryWindows: readonly (readonly [days: number, name: string])[] = [
  [7, '7 days'],
  [30, '30 days'],
  [90, '90 days'],
  [366, '1 year'],
];

function Inventory({ mount }: { readonly mount: string }): JSX.Element {
  const { request } = useSession();
  const [search, setSearch] = useState('');
  const [days, setDays] = useState(30);
  const isSearch = search !== '';
  const filter = isSearch ? { search } : { within: `${days}d` };
  const key = JSON.stringify(filter);
  const { query, refresh, readMore } = usePages(key, isSearch ? rowsPerStep : chartedPerStep, (page) =>
    listCertificates(request, mount, filter, page),
  );
  return (
    <>
      <div class="filter">
        <SearchBox label="Find a certificate" placeholder="Name or serial number" onSearch={setSearch} />
        {isSearch ? null : (
          <span class="choice" role="group" aria-label="Expiry window">
            {expiryWindows.map(([count, name]) => (
              <button key={count} type="button" aria-pressed={count === days} onClick={() => setDays(count)}>
                {name}
              </button>
            ))}
          </span>
        )}
        <IssueCertificateButton mount={mount} onClose={refresh} />
        <button type="button" class="quiet" onClick={refresh}>
          Refresh
        </button>
        <CheckTime query={query} />
      </div>
      <QueryResult query={query} resource="the certificates">
        {({ items, nextAfter }) => (
          <Results
            key={key}
            mount={mount}
            certificates={items}
            days={isSearch ? undefined : days}
            onReadMore={nextAfter === undefined ? undefined : readMore}
            onChange={refresh}
          />
        )}
      </QueryResult>
    </>
  );
}

interface ResultsProps {
  readonly mount: string;
  readonly certificates: readonly Certificate[];
  /** The expiry window, or undefined for a search. */
  readonly days: number | undefined;
  /** Undefined if the list is complete. */
  readonly onReadMore: (() => void) | undefined;
  readonly onChange: () => void;
}

function Results({ mount, certificates, days, onReadMore, onChange }: ResultsProps): JSX.Element {
  const [span, setSpan] = useState<TimeRange>();
  const [rowCount, setRowCount] = useState(rowsPerStep);
  // A search keeps the server's order, so that further results are added at the end.
  const sorted = days === undefined ? certificates : certificates.toSorted((a, b) => a.untilMs - b.untilMs);
  const chosen = sorted.filter(
    ({ untilMs }) => span === undefined || (untilMs >= span.fromMs && untilMs < span.untilMs),
  );
  const showMore = (): void => {
    if (rowCount >= chosen.length) onReadMore?.();
    setRowCount(rowCount + rowsPerStep);
  };
  return (
    <>
      {days === undefined ? null : (
        <ExpiryHistogram
          expiryTimes={sorted.map(({ untilMs }) => untilMs)}
          days={days}
          chosen={span}
          onChoose={setSpan}
        />
      )}
      {days === undefined || onReadMore === undefined ? null : (
        <p class="waiting">
          The chart and the table cover only {certificates.length.toLocaleString()} certificates, and others may expire
          sooner. Select a shorter period, or search.
        </p>
      )}
      {certificates.length === 0 ? (
        <NoItems
          noun={days === undefined ? 'matching certificates' : 'certificates expire in this period'}
          reason="none"
        >
          <p>
            A search covers all stored certificates of {mount}, whenever they expire. It needs part of a name, or a
            complete serial number. A role with <code>no_store</code> stores none.
          </p>
        </NoItems>
      ) : (
        <CertificateTable mount={mount} certificates={chosen.slice(0, rowCount)} onChange={onChange} />
      )}
      {chosen.length > rowCount || onReadMore !== undefined ? (
        <button type="button" class="quiet more" onClick={showMore}>
          Show more
        </button>
      ) : null}
    </>
  );
}

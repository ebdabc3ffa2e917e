import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  type Certificate,
  certificatePageSize,
  listCertificates,
  listMountsByType,
  type CertificateFilter,
} from '../api/pki.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, Dialog } from '../components/forms.tsx';
import { CopyButton } from '../components/masked-value.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { ExpiryBar, formatLocalTime } from '../components/time.tsx';
import { buildLink, type HashRoute } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { ExpiryHistogram, type TimeRange } from './expiry-histogram.tsx';
import { IssueCertificateDialog } from './issue-certificate.tsx';
import { IssuersView } from './issuers.tsx';
import { downloadFile } from '../components/download.ts';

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
  const mount = mounts.value.find((path) => path === parts[0]) ?? first;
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
  const [isIssuing, setIssuing] = useState(false);
  if (can(`${mount}/certs/detailed/`, 'list')) return <Inventory mount={mount} />;
  return (
    <>
      <p class="muted">Your policies do not allow listing the issued certificates.</p>
      <IfAllowed path={`${mount}/issue/`}>
        <div class="buttons">
          <button type="button" onClick={() => setIssuing(true)}>
            Issue
          </button>
        </div>
      </IfAllowed>
      {isIssuing ? <IssueCertificateDialog mount={mount} onClose={() => setIssuing(false)} /> : null}
    </>
  );
}

const visibleRowsMax = 200;
const expiryWindows: readonly (readonly [within: string, days: number, name: string])[] = [
  ['7d', 7, '7 days'],
  ['30d', 30, '30 days'],
  ['90d', 90, '90 days'],
  ['366d', 366, '1 year'],
];

function Inventory({ mount }: { readonly mount: string }): JSX.Element {
  const session = useSession();
  const [filter, setFilter] = useState<CertificateFilter>({ name: '', within: '30d' });
  const [span, setSpan] = useState<TimeRange>();
  const [isIssuing, setIssuing] = useState(false);
  const [found, refresh] = useQuery(`${mount} ${filter.name} ${filter.within}`, (signal) =>
    listCertificates(session, mount, filter, signal),
  );
  const all = found.kind === 'loaded' ? found.value : [];
  const shown =
    span === undefined ? all : all.filter(({ untilMs }) => untilMs >= span.fromMs && untilMs < span.untilMs);
  const days = expiryWindows.find(([within]) => within === filter.within)?.[1] ?? 30;
  const updateFilter = (change: Partial<CertificateFilter>): void => {
    setSpan(undefined);
    setFilter({ ...filter, ...change });
  };
  return (
    <>
      <div class="filter">
        <input
          type="search"
          aria-label="Find by name"
          placeholder="web.example.com, or .example.com"
          onChange={(event) => updateFilter({ name: event.currentTarget.value.trim() })}
        />
        <span class="choice" role="group" aria-label="Expiry window">
          {expiryWindows.map(([within, , name]) => (
            <button
              key={within}
              type="button"
              aria-pressed={within === filter.within}
              onClick={() => updateFilter({ within })}
            >
              {name}
            </button>
          ))}
        </span>
        <IfAllowed path={`${mount}/issue/`}>
          <button type="button" onClick={() => setIssuing(true)}>
            Issue
          </button>
        </IfAllowed>
      </div>
      {found.kind === 'failed' ? <ApiErrorNotice error={found.error} resource="these certificates" /> : null}
      {found.kind === 'loading' ? (
        <LoadingIndicator resource="certificates" />
      ) : (
        <ExpiryHistogram expiryTimes={all.map(({ untilMs }) => untilMs)} days={days} chosen={span} onChoose={setSpan} />
      )}
      {found.kind === 'loaded' && all.length === 0 ? <EmptyInventory name={filter.name} /> : null}
      <TruncationNotice read={all.length} shown={shown.length} />
      {shown.length > 0 ? <Table mount={mount} certificates={shown} onChange={refresh} /> : null}
      {isIssuing ? (
        <IssueCertificateDialog
          mount={mount}
          onClose={() => {
            setIssuing(false);
            refresh();
          }}
        />
      ) : null}
    </>
  );
}

function EmptyInventory({ name }: { readonly name: string }): JSX.Element {
  return (
    <EmptyState title="No certificates expire in this period">
      <p>
        {name === ''
          ? 'Select a longer period, or issue a certificate.'
          : 'No certificate matches this name. Start with a dot to match subdomains.'}
      </p>
    </EmptyState>
  );
}

/** Renders a notice if the certificate list is truncated. */
function TruncationNotice({ read, shown }: { readonly read: number; readonly shown: number }): JSX.Element | null {
  if (shown > visibleRowsMax)
    return (
      <p class="muted">
        The first {visibleRowsMax} of {read === certificatePageSize ? 'more than ' : ''}
        {shown.toLocaleString()} are shown. Select a column or search by name to see others.
      </p>
    );
  if (read < certificatePageSize) return null;
  return <p class="muted">The first {certificatePageSize.toLocaleString()} were loaded. Search by name for others.</p>;
}

interface TableProps {
  readonly mount: string;
  readonly certificates: readonly Certificate[];
  readonly onChange: () => void;
}

function Table({ mount, certificates, onChange }: TableProps): JSX.Element {
  const { can } = useSession().permissions;
  const [revoked, setRevoked] = useState<Certificate>();
  return (
    <div class="wide-table">
      <table>
        <thead>
          <tr>
            <th>Name and serial number</th>
            <th>Role</th>
            <th>Expires</th>
            <th aria-label="Actions" />
          </tr>
        </thead>
        <tbody>
          {certificates.slice(0, visibleRowsMax).map((certificate) => (
            <tr key={certificate.serial}>
              <th scope="row" class="mono">
                {certificate.names[0]}
                {certificate.names.length > 1 ? <small> and {certificate.names.length - 1} more</small> : null}
                <small class="serial">{certificate.serial}</small>
              </th>
              <td>{certificate.role === '' ? '–' : certificate.role}</td>
              <td title={formatLocalTime(certificate.untilMs)}>
                {certificate.revokedMs > 0 ? (
                  <em class="gone">revoked</em>
                ) : (
                  <ExpiryBar fromMs={certificate.fromMs} untilMs={certificate.untilMs} />
                )}
              </td>
              <td class="buttons">
                <DownloadButton certificate={certificate} />
                {certificate.revokedMs > 0 || !can(`${mount}/revoke`, 'update') ? null : (
                  <button
                    type="button"
                    class="quiet"
                    aria-label={`Revoke ${certificate.names[0]}`}
                    onClick={() => setRevoked(certificate)}
                  >
                    Revoke
                  </button>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {revoked === undefined ? null : (
        <RevokeDialog
          mount={mount}
          certificate={revoked}
          onClose={() => {
            setRevoked(undefined);
            onChange();
          }}
        />
      )}
    </div>
  );
}

function DownloadButton({ certificate: { pem, names } }: { readonly certificate: Certificate }): JSX.Element {
  const save = (): void =>
    downloadFile(`${names[0] ?? 'certificate'}.pem`, new Blob([pem], { type: 'application/x-pem-file' }));
  return (
    <button type="button" class="quiet" aria-label={`Download ${names[0]}`} onClick={save}>
      Download
    </button>
  );
}

function RevokeDialog({
  mount,
  certificate,
  onClose,
}: {
  readonly mount: string;
  readonly certificate: Certificate;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  return (
    <Dialog title={`Revoke ${certificate.names[0]}?`} onClose={onClose}>
      <p>Clients that check revocation will reject this certificate. This cannot be undone.</p>
      <p class="mono small">
        {certificate.serial} <CopyButton text={certificate.serial} />
      </p>
      <ActionForm
        submitLabel="Revoke"
        isDangerous
        onCancel={onClose}
        onSubmit={async () => {
          await session.request(`${mount}/revoke`, {
            method: 'POST',
            precondition: { exempt: 'unique-id' },
            body: { serial_number: certificate.serial },
          });
          onClose();
        }}
      />
    </Dialog>
  );
}

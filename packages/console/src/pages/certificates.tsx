import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Certificate, certificatesAtOnce, certificatesOf, mountsOfType, type Wanted } from '../api/pki.ts';
import { useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { ActionForm, Dialog } from '../components/forms.tsx';
import { Copy } from '../components/hidden.tsx';
import { Empty, Reading, Refused } from '../components/notices.tsx';
import { Lifeline, localTime } from '../components/time.tsx';
import { linkTo, type Place } from '../place.ts';
import { Horizon, type Span } from './certificate-horizon.tsx';
import { Issue } from './issue-certificate.tsx';

/** Renders `#/certificates/MOUNT`. */
export function Certificates({ parts }: Place): JSX.Element {
  const session = useSession();
  const [mounts] = useRead('pki mounts', (signal) => mountsOfType(session, 'pki', signal));
  if (mounts.kind === 'refused') return <Refused error={mounts.error} where="the mounts" />;
  if (mounts.kind === 'reading') return <Reading what="PKI mounts" />;
  const [first] = mounts.value;
  if (first === undefined)
    return (
      <>
        <h1>Certificates</h1>
        <Empty title="No accessible certificate authority">
          <p>An operator can create one:</p>
          <pre>
            {
              'lockstep secrets enable pki\nlockstep write pki/root/generate/internal common_name="Example Root" ttl=87600h'
            }
          </pre>
        </Empty>
      </>
    );
  const mount = mounts.value.find((path) => path === parts[0]) ?? first;
  return (
    <>
      <h1>Certificates</h1>
      {mounts.value.length > 1 ? (
        <nav class="choice" aria-label="Authorities">
          {mounts.value.map((path) => (
            <a key={path} href={linkTo('certificates', [path])} aria-current={path === mount ? 'page' : undefined}>
              {path}
            </a>
          ))}
        </nav>
      ) : null}
      <Inventory key={mount} mount={mount} />
    </>
  );
}

const rowsAtOnce = 200;
const horizons: readonly (readonly [within: string, days: number, name: string])[] = [
  ['7d', 7, '7 days'],
  ['30d', 30, '30 days'],
  ['90d', 90, '90 days'],
  ['366d', 366, '1 year'],
];

function Inventory({ mount }: { readonly mount: string }): JSX.Element {
  const session = useSession();
  const [wanted, setWanted] = useState<Wanted>({ name: '', within: '30d' });
  const [span, setSpan] = useState<Span>();
  const [isIssuing, setIssuing] = useState(false);
  const [found, again] = useRead(`${mount} ${wanted.name} ${wanted.within}`, (signal) =>
    certificatesOf(session, mount, wanted, signal),
  );
  const all = found.kind === 'read' ? found.value : [];
  const shown =
    span === undefined ? all : all.filter(({ untilMs }) => untilMs >= span.fromMs && untilMs < span.untilMs);
  const days = horizons.find(([within]) => within === wanted.within)?.[1] ?? 30;
  const want = (change: Partial<Wanted>): void => (setSpan(undefined), setWanted({ ...wanted, ...change }));
  return (
    <>
      <div class="filter">
        <input
          type="search"
          aria-label="Find by name"
          placeholder="web.example.com, or .example.com"
          onChange={(event) => want({ name: event.currentTarget.value.trim() })}
        />
        <span class="choice" role="group" aria-label="Expiry window">
          {horizons.map(([within, , name]) => (
            <button key={within} type="button" aria-pressed={within === wanted.within} onClick={() => want({ within })}>
              {name}
            </button>
          ))}
        </span>
        <button type="button" onClick={() => setIssuing(true)}>
          Issue
        </button>
      </div>
      {found.kind === 'refused' ? <Refused error={found.error} where="these certificates" /> : null}
      {found.kind === 'reading' ? (
        <Reading what="certificates" />
      ) : (
        <Horizon ends={all.map(({ untilMs }) => untilMs)} days={days} chosen={span} onChoose={setSpan} />
      )}
      {found.kind === 'read' && all.length === 0 ? (
        <Empty title="No certificates expire in this period">
          <p>
            {wanted.name === ''
              ? 'Select a longer period, or issue a certificate.'
              : 'No certificate matches this name. Start with a dot to match subdomains.'}
          </p>
        </Empty>
      ) : null}
      <LeftOut read={all.length} shown={shown.length} />
      {shown.length > 0 ? <Table mount={mount} certificates={shown} onChange={again} /> : null}
      {isIssuing ? <Issue mount={mount} onClose={() => (setIssuing(false), again())} /> : null}
    </>
  );
}

/** Renders a notice if the certificate list is truncated. */
function LeftOut({ read, shown }: { readonly read: number; readonly shown: number }): JSX.Element | null {
  if (shown > rowsAtOnce)
    return (
      <p class="words">
        The first {rowsAtOnce} of {read === certificatesAtOnce ? 'more than ' : ''}
        {shown.toLocaleString()} are shown. Select a column or search by name to see others.
      </p>
    );
  if (read < certificatesAtOnce) return null;
  return <p class="words">The first {certificatesAtOnce.toLocaleString()} were loaded. Search by name for others.</p>;
}

interface TableProps {
  readonly mount: string;
  readonly certificates: readonly Certificate[];
  readonly onChange: () => void;
}

function Table({ mount, certificates, onChange }: TableProps): JSX.Element {
  const [revoked, setRevoked] = useState<Certificate>();
  return (
    <div class="wide-table">
      <table>
        <thead>
          <tr>
            <th>Name</th>
            <th>Role</th>
            <th>Expires</th>
            <th aria-label="Actions" />
          </tr>
        </thead>
        <tbody>
          {certificates.slice(0, rowsAtOnce).map((certificate) => (
            <tr key={certificate.serial}>
              <th scope="row" class="mono" title={certificate.serial}>
                {certificate.names[0]}
                {certificate.names.length > 1 ? <small> and {certificate.names.length - 1} more</small> : null}
              </th>
              <td>{certificate.role === '' ? '–' : certificate.role}</td>
              <td title={localTime(certificate.untilMs)}>
                {certificate.revokedMs > 0 ? (
                  <em class="gone">revoked</em>
                ) : (
                  <Lifeline fromMs={certificate.fromMs} untilMs={certificate.untilMs} />
                )}
              </td>
              <td class="buttons">
                <Download certificate={certificate} />
                {certificate.revokedMs > 0 ? null : (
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
        <Revoke mount={mount} certificate={revoked} onClose={() => (setRevoked(undefined), onChange())} />
      )}
    </div>
  );
}

function Download({ certificate: { pem, names } }: { readonly certificate: Certificate }): JSX.Element {
  const save = (): void => {
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([pem], { type: 'application/x-pem-file' }));
    link.download = `${(names[0] ?? 'certificate').replace(/[^\w.-]+/g, '_')}.pem`;
    link.click();
    URL.revokeObjectURL(link.href);
  };
  return (
    <button type="button" class="quiet" aria-label={`Download ${names[0]}`} onClick={save}>
      Download
    </button>
  );
}

function Revoke({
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
        {certificate.serial} <Copy text={certificate.serial} />
      </p>
      <ActionForm
        doIt="Revoke"
        isDangerous
        onCancel={onClose}
        onSubmit={async () => {
          await session.ask(`${mount}/revoke`, { method: 'POST', body: { serial_number: certificate.serial } });
          onClose();
        }}
      />
    </Dialog>
  );
}

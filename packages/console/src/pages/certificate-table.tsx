import type { JSX } from 'preact';
import { type Certificate, revokeCertificate } from '../api/pki.ts';
import { useSession } from '../api/session.ts';
import { ConfirmButton } from '../components/confirm-button.tsx';
import { downloadFile } from '../components/download.ts';
import { ExpiryBar, formatLocalTime } from '../components/time.tsx';
import { CertificateRequester } from '../reports/certificate-requester.tsx';

interface CertificateTableProps {
  readonly mount: string;
  readonly certificates: readonly Certificate[];
  readonly onChange: () => void;
}

export function CertificateTable({ mount, certificates, onChange }: CertificateTableProps): JSX.Element {
  const { request, permissions } = useSession();
  const mayRevoke = permissions.can(`${mount}/revoke`, 'update');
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
          {certificates.map(({ serial, names, role, isCa, isOwnIssuer, fromMs, untilMs, revokedMs, pem }) => (
            <tr key={serial}>
              <th scope="row" class="mono">
                {names[0]}
                {names.length > 1 ? <small title={names.join(', ')}> and {names.length - 1} more</small> : null}
                <small class="serial">{serial}</small>
              </th>
              <td>{role === '' ? '–' : role}</td>
              <td title={formatLocalTime(untilMs)}>
                {revokedMs > 0 ? <em class="gone">revoked</em> : <ExpiryBar fromMs={fromMs} untilMs={untilMs} />}
              </td>
              <td class="buttons">
                <DownloadButton name={names[0] || serial} pem={pem} />
                {revokedMs > 0 || isOwnIssuer || !mayRevoke ? null : (
                  <ConfirmButton
                    label="Revoke"
                    name={names[0] || serial}
                    question={`Revoke ${names[0] || serial}?`}
                    onConfirm={() => revokeCertificate(request, mount, serial).then(onChange)}
                  >
                    <CertificateRequester mount={mount} serial={serial} /> Clients that check revocation will reject the
                    certificate <code class="value">{serial}</code>
                    {names.length > 1 ? `, which is also for ${names.slice(1).join(', ')}` : ''}.
                    {isCa
                      ? ' It is a CA, so they will also reject every certificate that it has issued. It stops issuing only if it is in a PKI mount of this namespace.'
                      : ''}{' '}
                    This cannot be undone.
                  </ConfirmButton>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function DownloadButton({ name, pem }: { readonly name: string; readonly pem: string }): JSX.Element {
  const save = (): void => downloadFile(`${name}.pem`, new Blob([pem], { type: 'application/x-pem-file' }));
  return (
    <button type="button" class="quiet" aria-label={`Download ${name}`} onClick={save}>
      Download
    </button>
  );
}

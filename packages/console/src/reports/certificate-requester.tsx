import type { JSX } from 'preact';
import { canSearchCredentials } from '../api/access-reports.ts';
import { useSession } from '../api/session.ts';
import { useReport } from './use-report.ts';

interface RequesterProps {
  readonly mount: string;
  readonly serial: string;
}

/** Sentence that names who requested a certificate. */
export function CertificateRequester(props: RequesterProps): JSX.Element {
  if (canSearchCredentials(useSession().permissions)) return <Requester {...props} />;
  return <>Its requester could not be looked up, because that needs sudo on sys/access/principal.</>;
}

function Requester({ mount, serial }: RequesterProps): JSX.Element {
  const query = useReport('principal', { name: `certificate:${mount}/${serial}`, limit: 1 });
  if (query.kind === 'loading') return <>Looking up its requester …</>;
  if (query.kind === 'failed') return <>Its requester could not be looked up: {query.error.message}.</>;
  const { principal, matched_by: matchedBy } = query.value.report;
  // Without an entity, the report is on the certificate itself. An entity can also have the searched text as its name.
  if (matchedBy !== 'certificate' || !principal.path.startsWith('identity/entity/'))
    return <>No entity of this namespace is known to have requested it.</>;
  return (
    <>
      It was requested by <bdi>{principal.login_name ?? principal.name}</bdi>.
    </>
  );
}

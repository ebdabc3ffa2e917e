import type { ObjectReference } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { canReadReport, readReport } from '../../api/access-reports.ts';
import { normalizeNamespace } from '../../api/namespace-path.ts';
import { useSession } from '../../api/session.ts';
import { ActionForm, TextField } from '../../components/forms.tsx';
import { PrincipalLink } from '../../reports/links.tsx';
import { buildLink, selectNamespace } from '../../router.ts';

/**
 * Form that leads from any name to its report. The name may be a token, so the URL gets only the path that it resolves
 * to.
 */
export function AccessLookup(): JSX.Element | null {
  const { request, permissions } = useSession();
  const [found, setFound] = useState<{ readonly holder: ObjectReference; readonly host: ObjectReference }>();
  if (!canReadReport(permissions, 'lookup')) return null;
  return (
    <section class="panel">
      <h2>Review access</h2>
      <ActionForm
        submitLabel="Look up"
        onSubmit={async (field) => {
          setFound(undefined);
          const report = await readReport(request, 'lookup', { name: field('name').trim(), limit: 1 });
          // The holder's page covers all of its hosts.
          if (report.kind === 'principal' && report.credential_host !== null)
            return setFound({ holder: report.principal, host: report.credential_host });
          const { namespace, path } = report.kind === 'path' ? report : report.principal;
          selectNamespace(normalizeNamespace(namespace), buildLink('access', [report.kind, path]));
        }}
      >
        <TextField
          name="name"
          label="Secret, principal or credential"
          hint="A path, person, group, role, policy, SPIFFE ID, token, accessor, database user or serial number"
          isMono
          required
        />
      </ActionForm>
      {found === undefined ? null : (
        <p role="status">
          The credential belongs to <PrincipalLink {...found.holder} />, and derives from the host{' '}
          <PrincipalLink {...found.host} />.
        </p>
      )}
    </section>
  );
}

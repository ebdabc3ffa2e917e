import type { JSX } from 'preact';
import { canReadReport, readReport } from '../../api/access-reports.ts';
import { normalizeNamespace } from '../../api/namespace-path.ts';
import { useSession } from '../../api/session.ts';
import { TextField } from '../../components/forms.tsx';
import { PrincipalLink } from '../../reports/links.tsx';
import { buildLink, selectNamespace } from '../../router.ts';
import { QuestionForm } from '../../components/question-form.tsx';

/**
 * Form that leads from any name to its report. The name may be a token, so the URL gets only the path that it resolves
 * to.
 */
export function AccessLookup(): JSX.Element | null {
  const { request, permissions } = useSession();
  if (!canReadReport(permissions, 'lookup')) return null;
  return (
    <section class="panel">
      <h2>Review access</h2>
      <QuestionForm
        submitLabel="Look up"
        onAsk={async (field) => {
          const report = await readReport(request, 'lookup', { name: field('name').trim(), limit: 1 });
          // The holder's page covers all of its hosts.
          if (report.kind === 'principal' && report.credential_host !== null)
            return (
              <p role="status">
                The credential belongs to <PrincipalLink {...report.principal} />, and derives from the host{' '}
                <PrincipalLink {...report.credential_host} />.
              </p>
            );
          const { namespace, path } = report.kind === 'path' ? report : report.principal;
          selectNamespace(normalizeNamespace(namespace), buildLink('access', [report.kind, path]));
          return null;
        }}
      >
        <TextField
          name="name"
          label="Secret, principal or credential"
          hint="A path, person, group, role, policy, SPIFFE ID, token, accessor, database user or serial number"
          isMono
          required
        />
      </QuestionForm>
    </section>
  );
}

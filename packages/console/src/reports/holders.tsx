import type { JSX } from 'preact';
import { canReadReport } from '../api/access-reports.ts';
import { useSession } from '../api/session.ts';
import { formatKind } from './links.tsx';
import { useReport } from './use-report.ts';

const namedHoldersMax = 10;
const notAllowed = 'Your policies do not allow listing its holders.';

/** Sentence that names who has a policy or a group. Unlike the impact check, it includes those who never used it. */
export function Holders({ path }: { readonly path: string }): JSX.Element {
  return canReadReport(useSession().permissions, 'principal') ? <ReportedHolders path={path} /> : <>{notAllowed}</>;
}

function ReportedHolders({ path }: { readonly path: string }): JSX.Element {
  const query = useReport('principal', { name: path, limit: namedHoldersMax });
  if (query.kind === 'loading') return <>Looking up its holders …</>;
  if (query.kind === 'failed')
    return <>{query.error.status === 403 ? notAllowed : `Its holders are unknown: ${query.error.message}`}</>;
  const { members, is_restricted: isRestricted } = query.value.report;
  const scope = isRestricted ? ' Only the holders that you may see were searched.' : '';
  // A role's holders are known only from the recorded uses of callers that have an entity.
  const none = path.startsWith('auth/')
    ? 'Its holders are unknown, because no use by an entity is recorded.'
    : 'No holder was found.';
  if (members.total === 0)
    return (
      <>
        {none}
        {scope}
      </>
    );
  const names = members.items.map(
    ({ principal }) => `${formatKind(principal)} ${principal.login_name ?? principal.name}`,
  );
  const omitted = members.total - names.length;
  return (
    <>
      It is held by <bdi>{[...new Set(names)].join(', ')}</bdi>
      {omitted > 0 ? ` and ${omitted.toLocaleString()} more` : ''}.{scope}
    </>
  );
}

import type { TeamExposure, RemovedPerson } from '@lockstep/reports/team-people';
import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { readExposures } from '../../api/teams.ts';
import { useQuery } from '../../api/use-query.ts';
import { formatCount } from '../../components/count.ts';
import { Dialog } from '../../components/forms.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { Warnings } from '../../components/response-fields.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';

const columns: Columns<TeamExposure> = {
  Name: ({ name }) => <code>{name}</code>,
  Kind: ({ kind, detail }) => (
    <>
      {kind.replace('-', ' ')} <small>{detail}</small>
    </>
  ),
};

interface RemovalProps {
  readonly team: string;
  readonly removal: RemovedPerson;
  readonly onClose: () => void;
}

/** Shows the outcome of a removal, and what to replace and review. */
export function RemovalDialog({ team, removal, onClose }: RemovalProps): JSX.Element {
  const { name, id, groups, ended_invitations: invitations } = removal;
  const outcome = groups.length > 0 ? `Removed ${name} from ${team}` : `${name} is not listed in ${team}`;
  return (
    <Dialog title={id === '' ? `Withdrew the invitation of ${name}` : outcome} onClose={onClose}>
      {removal.ended_requests > 0 ? (
        <p>Ended {formatCount(removal.ended_requests, 'request')} for temporary access.</p>
      ) : null}
      {removal.revoked_leases > 0 ? <p>Revoking {formatCount(removal.revoked_leases, 'lease')}.</p> : null}
      {removal.revoked_certificates > 0 ? (
        <p>Revoked {formatCount(removal.revoked_certificates, 'certificate')}.</p>
      ) : null}
      {removal.may_have_more_certificates ? (
        <p>There may be more certificates. The cluster is revoking any that it finds.</p>
      ) : null}
      {removal.is_login_deleted ? <p>The login is deleted.</p> : null}
      {id !== '' && invitations.length > 0 ? <p>The invitations of {invitations.join(', ')} have ended.</p> : null}
      {id === '' ? null : <Exposures team={team} id={id} />}
      <button type="button" onClick={onClose}>
        Done
      </button>
    </Dialog>
  );
}

function Exposures({ team, id }: { readonly team: string; readonly id: string }): JSX.Element {
  const { request } = useSession();
  const [query, refresh] = useQuery(id, (signal) => readExposures(request, team, id, signal));
  const renderList = (title: string, items: readonly TeamExposure[]): JSX.Element => (
    <PagedTable title={title} source={{ items, total: items.length }} columns={columns} empty="Nothing was found." />
  );
  return (
    <>
      <QueryResult query={query} resource="what to replace and review">
        {({ replace, review, gaps }) => (
          <>
            {renderList('Replace', replace)}
            {renderList('Review', review)}
            <Warnings warnings={gaps} />
          </>
        )}
      </QueryResult>
      {query.kind === 'failed' ? (
        <button type="button" class="quiet" onClick={refresh}>
          Read the lists again
        </button>
      ) : null}
    </>
  );
}

import { words } from '@lockstep/contract/command-line';
import type { TeamExposure, RemovedPerson } from '@lockstep/reports/team-people';
import type { JSX } from 'preact';
import { formatCommand } from '../../api/command-line.ts';
import { useSession } from '../../api/session.ts';
import { getPeoplePath, readExposures } from '../../api/teams.ts';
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
  const { id } = removal;
  return (
    <Dialog title={describeOutcome(team, removal)} onClose={onClose}>
      {listEffects(removal).map((effect) => (
        <p key={effect}>{effect}</p>
      ))}
      {id === '' ? null : <Exposures team={team} id={id} />}
      <button type="button" onClick={onClose}>
        Done
      </button>
    </Dialog>
  );
}

/** Returns the outcome as text, for a lead who has deleted her own login and so cannot see the dialog. */
export function describeOwnRemoval(team: string, removal: RemovedPerson, namespace: string): string {
  const exposures = describeExposuresCommand(team, removal.id, namespace);
  return [`${describeOutcome(team, removal)}.`, ...listEffects(removal), exposures].join(' ');
}

function describeOutcome(team: string, { name, id, groups }: RemovedPerson): string {
  if (id === '') return `Withdrew the invitation of ${name}`;
  return groups.length > 0 ? `Removed ${name} from ${team}` : `${name} is not listed in ${team}`;
}

function listEffects(removal: RemovedPerson): readonly string[] {
  const { id, ended_requests: requests, ended_invitations: invitations } = removal;
  const { revoked_leases: leases, revoked_certificates: certificates } = removal;
  return [
    requests > 0 && `Ended ${formatCount(requests, 'request')} for temporary access.`,
    leases > 0 && `Revoking ${formatCount(leases, 'lease')}.`,
    certificates > 0 && `Revoked ${formatCount(certificates, 'certificate')}.`,
    removal.may_have_more_certificates && 'There may be more certificates. The cluster is revoking any that it finds.',
    removal.is_login_deleted && 'The login is deleted.',
    id !== '' && invitations.length > 0 && `The invitations of ${invitations.join(', ')} have ended.`,
  ].filter((effect) => effect !== false);
}

function describeExposuresCommand(team: string, id: string, namespace: string): string {
  const command = formatCommand('read', namespace, words`${getPeoplePath(team, 'exposures')} id=${id}`);
  return `To see what to replace and review, a lead of the team runs: ${command}`;
}

function Exposures({ team, id }: { readonly team: string; readonly id: string }): JSX.Element {
  const { request, namespace } = useSession();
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
      {query.kind === 'failed' && query.error.status === 403 ? (
        <p>{describeExposuresCommand(team, id, namespace)}</p>
      ) : null}
      {query.kind === 'failed' ? (
        <button type="button" class="quiet" onClick={refresh}>
          Read the lists again
        </button>
      ) : null}
    </>
  );
}

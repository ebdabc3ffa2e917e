import { words } from '@lockstep/contract/command-line';
import { toSingleLine } from '@lockstep/reports/control-characters';
import type { RemovedPerson, TeamExposure, TeamExposures, TeamPerson } from '@lockstep/reports/team-people';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { formatCommand } from '../../api/command-line.ts';
import { useSession } from '../../api/session.ts';
import { getPeoplePath, readExposures, revokeCertificates } from '../../api/teams.ts';
import { useQuery } from '../../api/use-query.ts';
import { ConfirmButton } from '../../components/confirm-button.tsx';
import { formatCount } from '../../components/count.ts';
import { downloadFile } from '../../components/download.ts';
import { Dialog } from '../../components/forms.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { Warnings } from '../../components/response-fields.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';

const formatKind = (kind: TeamExposure['kind']): string => kind.replace('-', ' ');

const columns: Columns<TeamExposure> = {
  Name: ({ name }) => <code>{name}</code>,
  Kind: ({ kind, detail }) => (
    <>
      {formatKind(kind)} <small>{detail}</small>
    </>
  ),
};

export type Removal = RemovedPerson & Pick<TeamPerson, 'kind'>;

interface RemovalProps {
  readonly team: string;
  readonly removal: Removal;
  readonly onClose: () => void;
}

/** Shows the outcome of a removal, and what to replace and review. */
export function RemovalDialog({ team, removal, onClose }: RemovalProps): JSX.Element {
  return (
    <Dialog title={describeOutcome(team, removal)} onClose={onClose} isResult>
      {listEffects(removal).map((effect) => (
        <p key={effect}>{effect}</p>
      ))}
      {removal.id === '' ? null : <Exposures team={team} removal={removal} />}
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

/** Formats the lists as a text file. */
function formatExposures({ replace, review, gaps }: TeamExposures, introduction: readonly string[]): string {
  const formatItem = ({ kind, name, detail }: TeamExposure): string =>
    `${formatKind(kind)} ${name}${detail === '' ? '' : ` (${detail})`}`;
  const lines = [
    ...introduction,
    '',
    ...replace.map((item) => `Replace  ${formatItem(item)}`),
    ...review.map((item) => `Review   ${formatItem(item)}`),
    ...gaps.map((gap) => `Unknown  ${gap}`),
  ];
  return lines.map((line) => `${toSingleLine(line)}\n`).join('');
}

function Exposures({ team, removal }: Omit<RemovalProps, 'onClose'>): JSX.Element {
  const { request, namespace } = useSession();
  const { id, name, kind } = removal;
  const [query, refresh] = useQuery(id, (signal) => readExposures(request, team, id, signal));
  const command = describeExposuresCommand(team, id, namespace);
  const download = (exposures: TeamExposures): void =>
    downloadFile(
      `${name}-removal.txt`,
      new Blob([formatExposures(exposures, [describeOutcome(team, removal), command])]),
    );
  const renderList = (title: string, items: readonly TeamExposure[]): JSX.Element => (
    <PagedTable title={title} source={{ items, total: items.length }} columns={columns} empty="Nothing was found." />
  );
  const certificates = query.kind === 'loaded' ? listCertificates(query.value) : undefined;
  return (
    <>
      <QueryResult query={query} resource="what to replace and review">
        {(exposures) => (
          <>
            {renderList('Replace', exposures.replace)}
            {renderList('Review', exposures.review)}
            <Warnings warnings={exposures.gaps} />
            <button type="button" class="quiet" onClick={() => download(exposures)}>
              Download the lists
            </button>
          </>
        )}
      </QueryResult>
      <p>{command}</p>
      {query.kind === 'failed' ? (
        <button type="button" class="quiet" onClick={refresh}>
          Read the lists again
        </button>
      ) : null}
      {kind === 'group' && certificates?.length !== 0 ? (
        <GroupCertificates team={team} removal={removal} listed={certificates} onOutdated={refresh} />
      ) : null}
    </>
  );
}

/** A certificate with another name is not stored, and cannot be revoked. */
function listCertificates({ replace }: TeamExposures): readonly string[] {
  return replace.map(({ name }) => name).filter((name) => name.startsWith('pki/cert/'));
}

interface GroupCertificatesProps extends Omit<RemovalProps, 'onClose'> {
  /** The certificates that the dialog shows, or undefined if it has no list. */
  readonly listed: readonly string[] | undefined;
  readonly onOutdated: () => void;
}

/** Offers to revoke the certificates of a group's people, which the group's removal leaves valid. */
function GroupCertificates({ team, removal, listed, onOutdated }: GroupCertificatesProps): JSX.Element {
  const { request, namespace } = useSession();
  const [count, setCount] = useState<number>();
  // The lists are not read again, because they would omit the revoked certificates, which servers may still use.
  if (count !== undefined)
    return <p role="status">Revoked {formatCount(count, 'certificate')}. The lists show the state before that.</p>;
  const path = getPeoplePath(team, 'revoke-certificates');
  // The route takes no precondition, because each of its requests changes the list.
  const revoke = async (shown: readonly string[]): Promise<void> => {
    const latest = listCertificates(await readExposures(request, team, removal.id));
    const known = new Set(shown);
    if (latest.some((name) => !known.has(name))) {
      onOutdated();
      throw new Error('Nothing was revoked, because they have obtained another certificate. Cancel to see it.');
    }
    setCount(await revokeCertificates(request, team, removal.id));
  };
  return (
    <>
      <p>
        The removal has revoked no certificate. To revoke them later, a lead of the team runs:{' '}
        {formatCommand('write', namespace, words`${path} id=${removal.id}`)}
      </p>
      {listed !== undefined ? (
        <ConfirmButton
          label="Revoke the certificates"
          question={`Revoke the certificates of the people of ${removal.name}?`}
          onConfirm={() => revoke(listed)}
        >
          This revokes every certificate that they have obtained from the roles of {team}, of which the list has{' '}
          {listed.length}, even if they are still in the team. It cannot be undone.
        </ConfirmButton>
      ) : null}
    </>
  );
}

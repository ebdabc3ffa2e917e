import type { TeamPerson } from '@lockstep/reports/team-people';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useSession } from '../../api/session.ts';
import { getPeoplePath, type ListedTeam, listPeople, removePerson } from '../../api/teams.ts';
import { useQuery } from '../../api/use-query.ts';
import { ConfirmDialog } from '../../components/confirm-button.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { AddPersonButton } from './add-person.tsx';
import { describeOwnRemoval, type Removal, RemovalDialog } from './removal.tsx';
import { NoItems } from '../../components/notices.tsx';
import { unknownState } from '../../api/precondition.ts';

const pollIntervalMs = 30_000;
const kindNotes = { person: '', group: 'external group', invitation: 'invited' } as const;
const removalEffects = {
  person:
    'Access to the team ends now, with its database accounts and certificates. A login that only this team uses is deleted, which cannot be undone.',
  group:
    'Its people lose the access that the group gives them now, and their database accounts soon. Their certificates stay valid, and you can revoke them in the next step.',
  invitation: 'The invitation stops working.',
} as const;
const lastLeadWarning =
  "This is the team's last lead, which only an administrator can remove. The team then has no lead to manage its people or approve its requests.";

/** Lists a team's people, and lets a lead add and remove them. */
export function People({ team }: { readonly team: ListedTeam }): JSX.Element {
  const { request, permissions, self, namespace, end, refreshAccess } = useSession();
  const mayList = permissions.can(getPeoplePath(team.name, 'list'), 'read');
  const mayChange = permissions.can(getPeoplePath(team.name, 'remove'), 'update');
  const [query, refresh] = useQuery(
    String(mayList),
    async (signal) => (mayList ? await listPeople(request, team.name, signal) : { value: [], state: unknownState }),
    pollIntervalMs,
  );
  const state = query.kind === 'loaded' ? query.value.state : unknownState;
  const [leaving, setLeaving] = useState<TeamPerson>();
  const [removal, setRemoval] = useState<Removal>();
  const isSelf = ({ id }: { readonly id: string }): boolean => id !== '' && id === self['entity_id'];
  const remove = async (person: TeamPerson): Promise<void> => {
    const removed = await removePerson(request, team.name, { value: person, state });
    if (isSelf(removed) && removed.is_login_deleted) end(describeOwnRemoval(team.name, removed, namespace));
    else setRemoval({ ...removed, kind: person.kind });
  };
  const closeRemoval = (): void => {
    setRemoval(undefined);
    // The user may have left the team, herself or with an external group.
    refreshAccess();
  };
  const renderRemove = (person: TeamPerson): JSX.Element => (
    <button type="button" class="quiet" aria-label={`Remove ${person.name}`} onClick={() => setLeaving(person)}>
      Remove
    </button>
  );
  const listed = query.kind === 'loaded' ? query.value.value : [];
  const people = listed.filter(({ kind }) => kind === 'person');
  // An invitation leads nothing until it is accepted.
  const leads = listed.filter(({ kind, role }) => role === 'lead' && kind !== 'invitation');
  const peopleByName = Map.groupBy(people, ({ name }) => name);
  const hasNamesake = ({ kind, name }: TeamPerson): boolean =>
    kind === 'person' && peopleByName.get(name)?.length !== 1;
  const columns: Columns<TeamPerson> = {
    Name: (person) => (
      <>
        <bdi>{person.name}</bdi> <small>{hasNamesake(person) ? `ID ${person.id}` : kindNotes[person.kind]}</small>
      </>
    ),
    Role: ({ role, environments }) => (
      <>
        {role} {environments.length === 0 ? null : <small>admitted to {environments.join(', ')}</small>}
      </>
    ),
    ...(mayChange && { Action: renderRemove }),
  };
  return (
    <>
      <QueryResult query={query} resource="the people">
        {({ value: items }) =>
          !mayList ? (
            <NoItems noun="people" reason="not-allowed" />
          ) : (
            <PagedTable
              title="People"
              source={{ items, total: items.length }}
              columns={columns}
              empty="The team has no people."
            />
          )
        }
      </QueryResult>
      {mayChange && query.kind !== 'loading' ? (
        <AddPersonButton team={team.name} people={query.kind === 'loaded' ? query.value : undefined} onDone={refresh} />
      ) : null}
      {leaving === undefined ? null : (
        <ConfirmDialog
          label="Remove"
          question={`Remove ${isSelf(leaving) ? 'yourself' : leaving.name} from ${team.name}?`}
          onConfirm={() => remove(leaving)}
          onClose={() => {
            setLeaving(undefined);
            refresh();
          }}
        >
          {leads.length === 1 && leads[0]?.id === leaving.id ? <strong>{lastLeadWarning} </strong> : null}
          {removalEffects[leaving.kind]}
        </ConfirmDialog>
      )}
      {removal === undefined ? null : <RemovalDialog team={team.name} removal={removal} onClose={closeRemoval} />}
    </>
  );
}

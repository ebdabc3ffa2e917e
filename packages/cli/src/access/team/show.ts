import type { AccessRequestList } from '@lockstep/reports/access-requests';
import type { ServicePlace } from '@lockstep/reports/service-reports';
import type { TeamPeople } from '@lockstep/reports/team-people';
import type { Team, TeamReaders } from '@lockstep/reports/team-reports';
import { getEnvironmentFolder, getTeamGroupName, getTeamPath, listOwnPlaces } from '@lockstep/service/team-names';
import type { Command } from 'commander';
import { type ApiClient, listIfAny } from '../../connection/api.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { CliError } from '../../program/failure.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { decodeReport, pageItemsMax } from '../reports/read-report.ts';
import { readTeamReaders } from './protection.ts';
import { parseTeamName } from './team-name.ts';

type TeamView = Team & {
  /** Null, like `readers`, if the token may not see them. */
  readonly people: TeamPeople['people'] | null;
  readonly requests: AccessRequestList['requests'];
  readonly readers: TeamReaders['environments'] | null;
};

/** Builds `lockstep team show`. */
export function buildShowCommand(connect: SessionFactory): Command {
  return command(
    'show',
    "show a team's environments, people and open requests, and who else can read its protected secrets",
    ['lockstep team show shop'],
  )
    .argument('<team>', 'the team')
    .action((name: string, _options: object, cmd: Command) => showTeam(connect(cmd), parseTeamName(name)));
}

async function showTeam({ api, format, terminal }: CommandSession, name: string): Promise<void> {
  const view = await readTeamView(api.forLookup(), name);
  terminal.print(format === 'json' ? formatJson(view) : formatTeamView(view));
}

async function readTeamView(api: ApiClient, name: string): Promise<TeamView> {
  const team = decodeReport<Team>(await api.call('read', getTeamPath(name)));
  const people = await unlessDenied(api.call('read', `${getTeamPath(name)}/people/list`));
  const readers = await unlessDenied(readTeamReaders(api, name));
  // The open requests come first.
  const list = await unlessDenied(listIfAny(api, 'sys/access-requests', { limit: pageItemsMax }));
  const groups = Object.keys(team.environments).map((environment) => getTeamGroupName(name, environment));
  const requests = list === undefined ? [] : decodeReport<AccessRequestList>(list).requests;
  return {
    ...team,
    people: people === undefined ? null : decodeReport<TeamPeople>(people).people,
    requests: requests.filter(
      ({ group, state }) => groups.includes(group) && (state === 'pending' || state === 'active'),
    ),
    readers: readers?.environments ?? null,
  };
}

async function unlessDenied<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return undefined;
    throw error;
  }
}

function formatTeamView({ name: team, environments, people, requests, readers }: TeamView): string {
  const environmentRows = Object.entries(environments).map(([environment, { open, runs_on: places }]) => [
    environment,
    open === true ? 'open' : 'protected',
    `${getEnvironmentFolder({ team, environment })}/`,
    (places ?? listOwnPlaces({ team, environment })).map(formatPlace).join('; ') || '-',
  ]);
  const peopleRows = (people ?? []).map(({ kind, name, role, environments: admitted }) => [
    kind === 'person' ? name : `${name} (${kind === 'group' ? 'group' : 'invited'})`,
    role,
    admitted.join(', ') || '-',
  ]);
  const requestRows = requests.map(({ id, requester, group, state, reason }) => [
    id,
    requester.name,
    group,
    state,
    reason,
  ]);
  const readerRows = Object.entries(readers ?? {}).flatMap(
    ([environment, { other_readers: others, is_truncated: isTruncated }]) => [
      ...others.map(({ kind, name, policies }) => [
        environment,
        kind === 'entity' ? name : `${kind} ${name}`,
        policies.join(', '),
      ]),
      ...(isTruncated ? [[environment, 'and possibly others', '-']] : []),
    ],
  );
  return [
    formatRows(['Environment', 'Access', 'Secrets', 'Runs on'], environmentRows),
    formatRows(['Person', 'Role', 'Admitted to'], peopleRows),
    formatRows(['Request', 'By', 'For', 'State', 'Reason'], requestRows),
    formatRows(['Protected', 'Also readable by', 'Through'], readerRows),
  ]
    .filter((section) => section !== '')
    .join('\n');
}

function formatRows(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length === 0
    ? ''
    : formatFittedTable(
        header,
        rows.map((row) => row.map(formatPrintable)),
      );
}

function formatPlace(place: ServicePlace): string {
  if ('hosts' in place) return `hosts ${[place.hosts].flat().join(', ')}`;
  const mount = place.mount === undefined ? '' : ` at auth/${place.mount}`;
  if ('kubernetes' in place) return `kubernetes ${place.kubernetes}${mount}`;
  const [system, { repository, branch, ...conditions }] =
    'github' in place ? ['github', place.github] : ['gitlab', place.gitlab];
  const details = Object.entries(conditions).map(([key, value]) => ` ${key}=${[value].flat().join()}`);
  return `${system} ${repository}${branch === undefined ? '' : `@${branch}`}${details.join('')}${mount}`;
}

import { tryParseDate } from '@lockstep/contract/timestamp';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type JsonObject, asObject, asObjectArray, asString, asStringArray } from '../api/fields.ts';
import { type Session, useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, SelectField, TextField } from '../components/forms.tsx';
import { NoItems } from '../components/notices.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { formatLocalTime } from '../components/time.tsx';
import { navigate, buildLink, type HashRoute, reloadPage } from '../router.ts';
import { SearchedPaths } from '../components/searched-paths.tsx';
import { getEntityPath, PrincipalLink } from '../reports/links.tsx';
import { ActionButton } from '../components/action.tsx';

const filterNames = [
  'path',
  'namespace',
  'operation',
  'outcome',
  'since',
  'user',
  'role',
  'host',
  'spiffe_id',
  'display_name',
  'remote_address',
  'request_id',
] as const;
const outcomes = ['', 'succeeded', 'refused', 'unknown'];
const operations = ['', 'read', 'list', 'scan', 'create', 'update', 'patch', 'delete'];

interface Page {
  readonly requests: readonly JsonObject[];
  /** Cursor for the next page, or empty if there are no older requests. */
  readonly next: string;
  /** Names the nodes and periods that were not searched. */
  readonly warnings: readonly string[];
  /** The spellings of the path that were searched. */
  readonly paths: readonly string[];
  /** The nodes that were searched, with the start of their logs. */
  readonly nodes: readonly JsonObject[];
}

async function fetchPage(session: Session, query: URLSearchParams, after: string, signal?: AbortSignal): Promise<Page> {
  const filters = filterNames
    .map((name) => [name, query.get(name) ?? ''] as const)
    .filter(([, value]) => value !== '')
    .map(([name, value]) => [name, name === 'since' ? resolveLocalDate(value) : value] as const);
  const { data, warnings } = await session.request('sys/audit-query', {
    query: Object.fromEntries([...filters, ...(after === '' ? [] : [['after', after] as const])]),
    signal,
    showsOwnWarnings: true,
  });
  return {
    requests: Array.isArray(data['requests']) ? data['requests'].map(asObject) : [],
    next: asString(data['next']),
    paths: asStringArray(data['paths']),
    nodes: asObjectArray(data['nodes']),
    warnings,
  };
}

/** Replaces a date with its local midnight, because the rows show local time and the server reads a date as UTC. */
function resolveLocalDate(text: string): string {
  // The server refuses a day that the month lacks.
  return tryParseDate(text) === undefined ? text : new Date(`${text}T00:00`).toISOString();
}

/** Page for searching the audit logs of all nodes. */
export function AuditPage({ query }: HashRoute): JSX.Element {
  return <Search key={query.toString()} query={query} />;
}

function Search({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const session = useSession();
  const [first] = useQuery('audit', (signal) => fetchPage(session, query, '', signal));
  // The result is shown only with the filters that produced it. Each search renders this component anew.
  const [isEdited, setEdited] = useState(false);
  return (
    <>
      <h1>Audit</h1>
      <p>
        Requests{' '}
        {session.namespace === '' ? 'served by the nodes of this cluster' : 'in this namespace and those below'}, newest
        first.
      </p>
      <div class="filters" onInput={() => setEdited(true)}>
        <ActionForm
          submitLabel="Search"
          onSubmit={async (field) => {
            const filled = filterNames
              .map((name) => [name, field(name).trim()] as const)
              .filter(([, value]) => value !== '');
            const filters = Object.fromEntries(filled);
            // `navigate` compares the URL's text, which can spell the same filters differently.
            if (new URLSearchParams(filters).toString() === query.toString()) reloadPage();
            else navigate(buildLink('audit', [], filters));
          }}
        >
          <Filters query={query} />
        </ActionForm>
      </div>
      {isEdited ? null : (
        <QueryResult query={first} resource="the audit log">
          {(page) => <Requests first={page} query={query} />}
        </QueryResult>
      )}
    </>
  );
}

function Filters({ query }: { readonly query: URLSearchParams }): JSX.Element {
  return (
    <>
      <TextField
        name="path"
        label="Path"
        value={query.get('path') ?? ''}
        hint="End with * to match a prefix"
        isMono
        autoFocus
      />
      <TextField
        name="namespace"
        label="Namespace"
        value={query.get('namespace') ?? ''}
        hint="And those below"
        isMono
      />
      <SelectField
        name="operation"
        label="Operation"
        value={query.get('operation') ?? ''}
        choices={operations.map((name) => ({ value: name, label: name || 'any' }))}
      />
      <SelectField
        name="outcome"
        label="Outcome"
        value={query.get('outcome') ?? ''}
        choices={outcomes.map((name) => ({ value: name, label: name || 'any' }))}
      />
      <TextField name="since" label="Since" value={query.get('since') ?? ''} hint="24h or 2026-03-01" />
      <TextField name="user" label="User" value={query.get('user') ?? ''} />
      <TextField name="role" label="Role" value={query.get('role') ?? ''} />
      <TextField name="host" label="Host" value={query.get('host') ?? ''} />
      <TextField name="spiffe_id" label="SPIFFE ID" value={query.get('spiffe_id') ?? ''} isMono />
      <TextField name="display_name" label="Display name" value={query.get('display_name') ?? ''} />
      <TextField
        name="remote_address"
        label="Address"
        value={query.get('remote_address') ?? ''}
        hint="Or a CIDR block"
        isMono
      />
      <TextField name="request_id" label="Request ID" value={query.get('request_id') ?? ''} isMono />
    </>
  );
}

function Requests({ first, query }: { readonly first: Page; readonly query: URLSearchParams }): JSX.Element {
  const session = useSession();
  const [{ requests, next, warnings }, setPage] = useState(first);
  const loadOlder = async (): Promise<void> => {
    const page = await fetchPage(session, query, next);
    setPage({
      ...page,
      requests: [...requests, ...page.requests],
      warnings: [...new Set([...warnings, ...page.warnings])],
    });
  };
  return (
    <>
      <Coverage {...first} />
      <Omissions warnings={warnings} />
      {requests.length === 0 ? (
        <>
          <NoItems noun={next === '' ? 'matching requests' : 'recent matching requests'} reason="none" />
          {next === '' ? null : <NoItems noun="older requests" reason="not-searched" />}
        </>
      ) : (
        <div class="wide-table">
          <table>
            <thead>
              <tr>
                <th>Time and node</th>
                <th>User</th>
                <th>Operation</th>
                <th>Path</th>
                <th>Outcome</th>
              </tr>
            </thead>
            <tbody>
              {requests.map((request) => (
                <Request
                  key={['request_id', 'role', 'path'].map((name) => asString(request[name])).join()}
                  request={request}
                />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {next === '' ? null : <ActionButton onAction={loadOlder}>Search older requests</ActionButton>}
    </>
  );
}

function Coverage({ paths, nodes }: Page): JSX.Element {
  const formatStart = ({ name, log_start_time: time }: JsonObject): string =>
    `${asString(name)} (${formatLocalTime(Date.parse(asString(time))) || 'unknown'})`;
  return (
    <div class="evidence" role="note" aria-label="Evidence">
      <SearchedPaths
        paths={paths.slice(0, 1)}
        suffix={paths.length > 1 ? ', and the same name under metadata/, destroy/ and the other KV paths' : ''}
      />
      <p>Requests before the start of a node's log are unknown: {nodes.map(formatStart).join(', ')}.</p>
    </div>
  );
}

function Omissions({ warnings }: Pick<Page, 'warnings'>): JSX.Element | null {
  if (warnings.length === 0) return null;
  return (
    <div class="notice refused" role="alert">
      <strong>The results are incomplete</strong>
      {warnings.map((warning) => (
        <p key={warning}>{warning}</p>
      ))}
    </div>
  );
}

function Request({ request }: { readonly request: JsonObject }): JSX.Element {
  const error = asString(request['error']);
  return (
    <tr>
      <td class="timestamp" title={`${asString(request['time'])}, request ${asString(request['request_id'])}`}>
        {formatLocalTime(Date.parse(asString(request['time'])), 'medium')}
        <p class="muted">{asString(request['node'])}</p>
      </td>
      <UserCell request={request} />
      <td>{asString(request['operation'])}</td>
      <td class="mono path">
        {asString(request['namespace']) === '' ? null : (
          <small title="Namespace">{asString(request['namespace'])} </small>
        )}
        {asString(request['path'])}
      </td>
      <td title={error}>
        {error === '' ? asString(request['outcome']) : <em class="gone">{asString(request['outcome'])}</em>}
      </td>
    </tr>
  );
}

function UserCell({ request }: { readonly request: JsonObject }): JSX.Element {
  const field = (name: string): string => asString(request[name]);
  return (
    <td class="user" title={field('display_name')}>
      <PrincipalLink
        namespace={field('namespace')}
        path={getEntityPath(field('entity_id')) || field('accessor')}
        name={field('spiffe_id') || field('user') || field('display_name') || 'unauthenticated'}
      />
      {field('host') === '' ? null : (
        <>
          {' '}
          on {/* The field is the name of a host or of an entity. The report finds both by the bare name. */}
          <PrincipalLink namespace={field('namespace')} path={field('host')} name={field('host')} />
        </>
      )}
      <p class="muted">
        {field('role') === '' ? '' : `role ${field('role')}, `}from {field('remote_address')}
      </p>
    </td>
  );
}

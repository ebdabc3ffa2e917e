import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Fields, fieldsOf, textOf } from '../api/fields.ts';
import { type Session, useSession } from '../api/session.ts';
import { refusalOf, useRead } from '../api/use-read.ts';
import { ActionForm, Choice, Field } from '../components/forms.tsx';
import { Empty, Reading, Refused, Trouble } from '../components/notices.tsx';
import { localTime } from '../components/time.tsx';
import { go, linkTo, type Place } from '../place.ts';

const asked = ['path', 'operation', 'display_name', 'since'] as const;
const operations = ['', 'read', 'list', 'scan', 'create', 'update', 'patch', 'delete'];

interface Page {
  readonly requests: readonly Fields[];
  /** Cursor for the next page, or empty if there are no older requests. */
  readonly next: string;
}

async function pageOf(session: Session, query: URLSearchParams, after: string, signal?: AbortSignal): Promise<Page> {
  const wanted = asked.map((name) => [name, query.get(name) ?? ''] as const).filter(([, value]) => value !== '');
  const { data } = await session.ask('sys/audit-query', {
    query: Object.fromEntries([...wanted, ...(after === '' ? [] : [['after', after] as const])]),
    signal,
  });
  return {
    requests: Array.isArray(data['requests']) ? data['requests'].map(fieldsOf) : [],
    next: textOf(data['next']),
  };
}

/** Page for searching this node's audit log. */
export function Audit({ query }: Place): JSX.Element {
  const session = useSession();
  const key = `audit ${query}`;
  const [first] = useRead(key, (signal) => pageOf(session, query, '', signal));
  return (
    <>
      <h1>Audit</h1>
      <p>Requests served by this node. Each node has its own audit log.</p>
      <div class="sought" key={key}>
        <ActionForm
          doIt="Search"
          onSubmit={async (field) => {
            const filled = asked.map((name) => [name, field(name).trim()] as const).filter(([, value]) => value !== '');
            go(linkTo('audit', [], Object.fromEntries(filled)));
          }}
        >
          <Field
            name="path"
            label="Path"
            value={query.get('path') ?? ''}
            hint="End with * to match a prefix"
            isMono
            autoFocus
          />
          <Choice
            name="operation"
            label="Operation"
            value={query.get('operation') ?? ''}
            choices={operations.map((name) => ({ value: name, label: name || 'any' }))}
          />
          <Field name="display_name" label="User" value={query.get('display_name') ?? ''} hint="Token display name" />
          <Field name="since" label="Since" value={query.get('since') ?? ''} hint="24h ago, or 2026-03-01" />
        </ActionForm>
      </div>
      {first.kind === 'refused' ? <Refused error={first.error} where="the audit log" /> : null}
      {first.kind === 'reading' ? <Reading what="the audit log" /> : null}
      {first.kind === 'read' ? <Requests key={key} first={first.value} query={query} /> : null}
    </>
  );
}

function Requests({ first, query }: { readonly first: Page; readonly query: URLSearchParams }): JSX.Element {
  const session = useSession();
  const [{ requests, next }, setShown] = useState(first);
  const [trouble, setTrouble] = useState('');
  const older = async (): Promise<void> => {
    try {
      const page = await pageOf(session, query, next);
      setShown({ requests: [...requests, ...page.requests], next: page.next });
      setTrouble('');
    } catch (error) {
      setTrouble(refusalOf(error).message);
    }
  };
  return (
    <>
      {requests.length === 0 ? (
        <Empty title={next === '' ? 'No matching requests' : 'No recent matching requests'} />
      ) : (
        <div class="wide-table">
          <table>
            <thead>
              <tr>
                <th>Time</th>
                <th>User</th>
                <th>Operation</th>
                <th>Path</th>
                <th>Outcome</th>
              </tr>
            </thead>
            <tbody>
              {requests.map((request) => (
                <Request key={textOf(request['request_id'])} request={request} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      <Trouble text={trouble} />
      {next === '' ? null : (
        <button type="button" class="quiet" onClick={() => void older()}>
          Search older requests
        </button>
      )}
    </>
  );
}

function Request({ request }: { readonly request: Fields }): JSX.Element {
  const error = textOf(request['error']);
  return (
    <tr>
      <td class="when" title={textOf(request['time'])}>
        {localTime(Date.parse(textOf(request['time'])), 'medium')}
      </td>
      <td title={textOf(request['remote_address'])}>{textOf(request['display_name']) || 'unauthenticated'}</td>
      <td>{textOf(request['operation'])}</td>
      <td class="mono path">{textOf(request['path'])}</td>
      <td title={error}>
        {error === '' ? textOf(request['outcome']) : <em class="gone">{textOf(request['outcome'])}</em>}
      </td>
    </tr>
  );
}

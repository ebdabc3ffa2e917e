import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Refusal } from '../api/ask.ts';
import type { Fields } from '../api/fields.ts';
import {
  commandFor,
  historyOf,
  type KvMount,
  kvPath,
  type SecretHistory,
  shownValue,
  type Value as KvValue,
  valueOf,
} from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { type Read, useRead } from '../api/use-read.ts';
import { ActionForm, Dialog } from '../components/forms.tsx';
import { Copy, Hidden } from '../components/hidden.tsx';
import { Empty, Reading, Refused } from '../components/notices.tsx';
import { go, linkTo } from '../place.ts';
import { EditSecret } from './edit-secret.tsx';
import { Versions } from './secret-versions.tsx';

interface SecretProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly query: URLSearchParams;
}

const noHistory: SecretHistory = { versions: [], current: 0, customMetadata: {} };

/** Page that shows a secret's masked value, versions and actions. */
export function SecretPage({ mount, name, query }: SecretProps): JSX.Element {
  const here = linkTo('secrets', [mount.path, ...name.split('/')]);
  const version = Number(query.get('version') ?? 0) || undefined;
  const { history, value, refresh } = useSecret(mount, name, version);
  if (history.kind === 'reading' || value.kind === 'reading') return <Reading what="the secret" />;
  if (history.kind === 'refused') return <Refused error={history.error} where="this secret" />;
  const about = history.value;
  const given = value.kind === 'read' ? value.value : undefined;
  const isThere = about.versions.length > 0 || value.kind === 'refused' || given !== undefined;
  if (query.has('edit') && value.kind === 'refused' && value.error.status !== 403)
    return <Refused error={value.error} where="this value" />;
  if (query.has('edit'))
    return (
      <EditSecret
        mount={mount}
        name={name}
        was={value.kind === 'refused' ? undefined : (given?.fields ?? {})}
        cas={Math.max(about.current, given?.version ?? 0)}
        onDone={() => (refresh(), go(here))}
        onCancel={() => (isThere ? go(here) : window.history.back())}
      />
    );
  const shown = version ?? about.current;
  return (
    <>
      <header class="title">
        <h1 class="mono">{name.split('/').at(-1)}</h1>
        <span class="buttons">
          {isThere ? <Copy text={commandFor(mount, name)} what="Copy command" /> : null}
          <a class="button" href={`${here}?edit=yes`}>
            {isThere ? 'Edit' : 'Create'}
          </a>
          {isThere ? (
            <Remove
              mount={mount}
              name={name}
              // True only if the latest version is known to be deleted. An unreadable or older version does not count.
              isGone={value.kind === 'read' && given === undefined && shown === about.current}
              onDone={refresh}
            />
          ) : null}
        </span>
      </header>
      {value.kind === 'refused' ? <Refused error={value.error} where="this value" /> : null}
      {value.kind === 'read' ? <Value fields={given?.fields} version={shown} /> : null}
      <Notes notes={about.customMetadata} />
      {about.versions.length > 0 ? (
        <Versions mount={mount} name={name} history={about} shown={shown} onChange={refresh} />
      ) : null}
    </>
  );
}

interface ReadSecret {
  readonly history: Read<SecretHistory>;
  /** The value is undefined if the version is deleted or does not exist. */
  readonly value: Read<KvValue | undefined>;
  readonly refresh: () => void;
}

function useSecret(mount: KvMount, name: string, version: number | undefined): ReadSecret {
  const session = useSession();
  const [history, again] = useRead(`history ${name}`, async (signal) =>
    // Permission to read a secret does not imply permission to read its metadata.
    mount.isVersioned ? await historyOf(session, mount, name, signal).catch(orElse(noHistory, 403, 404)) : noHistory,
  );
  const current = history.kind === 'read' ? history.value.current : 0;
  const [value, readAgain] = useRead(`value ${name} ${version ?? ''} ${current}`, (signal) =>
    valueOf(session, mount, name, { ...(version === undefined ? {} : { version }), signal }).catch(
      orElse(undefined, 404),
    ),
  );
  return { history, value, refresh: () => (again(), readAgain()) };
}

function orElse<T>(value: T, ...statuses: readonly number[]): (error: unknown) => T {
  return (error) => {
    if (error instanceof Refusal && statuses.includes(error.status)) return value;
    throw error;
  };
}

function Value({ fields, version }: { readonly fields: Fields | undefined; readonly version: number }): JSX.Element {
  if (fields === undefined)
    return (
      <Empty title={version === 0 ? 'Secret not found' : `Version ${version} is deleted`}>
        <p>
          {version === 0
            ? 'No secret has been written at this path.'
            : 'You can undelete it below unless it has been destroyed.'}
        </p>
      </Empty>
    );
  const entries = Object.entries(fields);
  if (entries.length === 0) return <Empty title="This secret has no fields" />;
  return (
    <dl class="fields">
      {entries.map(([key, value]) => (
        <div key={key}>
          <dt class="mono">{key}</dt>
          <dd>
            <Hidden text={shownValue(value)} name={key} />
          </dd>
        </div>
      ))}
    </dl>
  );
}

function Notes({ notes }: { readonly notes: Fields }): JSX.Element | null {
  const entries = Object.entries(notes);
  if (entries.length === 0) return null;
  return (
    <ul class="notes" aria-label="Custom metadata">
      {entries.map(([key, value]) => (
        <li key={key}>
          <b>{key}</b> {shownValue(value)}
        </li>
      ))}
    </ul>
  );
}

interface RemoveProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly isGone: boolean;
  readonly onDone: () => void;
}

function Remove({ mount, name, isGone, onDone }: RemoveProps): JSX.Element {
  const session = useSession();
  const [isAsking, setAsking] = useState(false);
  const close = (): void => setAsking(false);
  const forGood = isGone || !mount.isVersioned;
  return (
    <>
      <button type="button" class="quiet" onClick={() => setAsking(true)}>
        Delete
      </button>
      {isAsking ? (
        <Dialog title={forGood ? `Permanently delete ${name}?` : `Delete ${name}?`} onClose={close}>
          <p>
            {forGood
              ? 'This deletes the secret with all its versions and metadata. It cannot be undone.'
              : 'Clients can no longer read the latest version. You can undelete it from the version list.'}
          </p>
          <ActionForm
            doIt="Delete"
            isDangerous
            onCancel={close}
            onSubmit={async () => {
              await session.ask(kvPath(mount, isGone ? 'metadata' : 'data', name), { method: 'DELETE' });
              close();
              if (forGood) go(linkTo('secrets', [mount.path, ...name.split('/').slice(0, -1), '']));
              else onDone();
            }}
          />
        </Dialog>
      ) : null}
    </>
  );
}

import { listReferencedNames } from '@lockstep/service/editable-secret';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../api/request.ts';
import type { JsonObject } from '../api/fields.ts';
import {
  buildKvGetCommand,
  buildKvRollbackCommand,
  readSecretHistory,
  type KvMount,
  buildKvApiPath,
  buildKvPolicyPath,
  type SecretHistory,
  formatValue,
  type SecretValue as KvValue,
  findSecret,
} from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { type QueryState, useQuery } from '../api/use-query.ts';
import { ConfirmButton } from '../components/confirm-button.tsx';
import { CopyButton, MaskedValue } from '../components/masked-value.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { navigate, buildLink } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { EditMetadataButton, RotationDate } from './edit-metadata.tsx';
import { SecretEditor } from './edit-secret.tsx';
import { SecretVersionList, type VersionsProps } from './secret-versions.tsx';
import { canReadReport } from '../api/access-reports.ts';
import { SecretAccess } from './inventory/path.tsx';
import { joinStates, type SeenState, unknownState } from '../api/precondition.ts';

interface SecretProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly query: URLSearchParams;
}

const noHistory: SecretHistory = {
  versions: [],
  current: 0,
  customMetadata: {},
  nextRotationMs: Number.NaN,
  state: unknownState,
};

/** Page that shows a secret's masked value, versions and actions. */
export function SecretPage({ mount, name, query }: SecretProps): JSX.Element {
  const { namespace } = useSession();
  const secretLink = buildLink('secrets', [mount.path, ...name.split('/')]);
  // The editor compares with the latest version, which is the one that it replaces.
  const version = query.has('edit') ? undefined : Number(query.get('version') ?? 0) || undefined;
  const { history, value, refresh, reload } = useSecret(mount, name, version);
  if (history.kind === 'loading' || value.kind === 'loading') return <LoadingIndicator resource="the secret" />;
  if (history.kind === 'failed') return <ApiErrorNotice error={history.error} resource="this secret" />;
  const info = history.value;
  const secret = value.kind === 'loaded' && value.value.isLive ? value.value : undefined;
  const exists = info.versions.length > 0 || value.kind === 'failed' || secret !== undefined;
  const isDenied = value.kind === 'failed' && value.error.status === 403;
  if (query.has('edit') && value.kind === 'failed' && !isDenied)
    return <ApiErrorNotice error={value.error} resource="this value" />;
  if (query.has('edit'))
    return (
      <SecretEditor
        mount={mount}
        name={name}
        secret={
          value.kind === 'loaded'
            ? value.value
            : { fields: {}, references: {}, version: info.current, isLive: true, state: info.state }
        }
        isReadable={value.kind === 'loaded'}
        onDone={() => {
          reload();
          navigate(secretLink);
        }}
        onCancel={() => (exists ? navigate(secretLink) : window.history.back())}
      />
    );
  const shown = version ?? info.current;
  return (
    <>
      <header class="title">
        <h1 class="mono">{name.split('/').at(-1)}</h1>
        <span class="buttons">
          {exists && !isDenied ? (
            <CopyButton text={buildKvGetCommand(namespace, mount, name)} label="Copy command" />
          ) : null}
          {info === noHistory ? null : (
            <EditMetadataButton path={buildKvPolicyPath(mount, 'metadata', name)} onDone={refresh} />
          )}
          <IfAllowed path={buildKvPolicyPath(mount, 'data', name)}>
            <a class="button" href={`${secretLink}?edit=yes`}>
              {exists ? 'Edit' : 'Create'}
            </a>
          </IfAllowed>
          {exists ? (
            <DeleteButton
              mount={mount}
              name={name}
              state={joinStates(info.state, value.kind === 'loaded' ? value.value.state : unknownState)}
              // True only if the latest version is known to be deleted. An unreadable or older version does not count.
              isDeleted={value.kind === 'loaded' && secret === undefined && shown === info.current}
              onDone={refresh}
            />
          ) : null}
        </span>
      </header>
      {secret !== undefined && shown < info.current ? (
        <p class="waiting" role="status">
          This is version {shown}. Clients read version {info.current}, and "Edit" changes that one. To return to
          version {shown}, run <code>{buildKvRollbackCommand(namespace, mount, name, shown)}</code>
        </p>
      ) : null}
      {value.kind === 'failed' ? <ApiErrorNotice error={value.error} resource="this value" /> : null}
      {value.kind === 'loaded' ? <Value secret={secret} version={shown} /> : null}
      <CustomMetadata notes={info.customMetadata} />
      {exists ? <Details mount={mount} name={name} history={info} shown={shown} onChange={refresh} /> : null}
    </>
  );
}

function Details(props: VersionsProps): JSX.Element {
  const { mount, name, history, onChange } = props;
  const { permissions } = useSession();
  return (
    <>
      {history.versions.length > 0 ? (
        <>
          <RotationDate
            path={buildKvPolicyPath(mount, 'metadata', name)}
            dueMs={history.nextRotationMs}
            onDone={onChange}
          />
          <SecretVersionList {...props} />
        </>
      ) : null}
      {canReadReport(permissions, 'path') ? <SecretAccess path={buildKvPolicyPath(mount, 'data', name)} /> : null}
    </>
  );
}

interface SecretQueries {
  readonly history: QueryState<SecretHistory>;
  readonly value: QueryState<KvValue>;
  readonly refresh: () => void;
  /** Unlike `refresh`, discards the old version at once, so that it cannot be edited. */
  readonly reload: () => void;
}

function useSecret(mount: KvMount, name: string, version: number | undefined): SecretQueries {
  const session = useSession();
  const [reloadCount, setReloadCount] = useState(0);
  const [history, refreshHistory] = useQuery(`history ${name} ${reloadCount}`, async (signal) =>
    // Tolerate a 403, because a user may be allowed to read a secret but not its metadata.
    mount.isVersioned && session.permissions.can(buildKvPolicyPath(mount, 'metadata', name), 'read')
      ? await readSecretHistory(session, mount, name, signal).catch(fallbackOnStatus(noHistory, 403, 404))
      : noHistory,
  );
  const current = history.kind === 'loaded' ? history.value.current : 0;
  const [value, refreshValue] = useQuery(`value ${name} ${version ?? ''} ${current} ${reloadCount}`, (signal) =>
    findSecret(session, mount, name, { version, signal }),
  );
  return {
    history,
    value,
    refresh: () => {
      refreshHistory();
      refreshValue();
    },
    reload: () => setReloadCount(reloadCount + 1),
  };
}

function fallbackOnStatus<T>(value: T, ...statuses: readonly number[]): (error: unknown) => T {
  return (error) => {
    if (error instanceof ApiError && statuses.includes(error.status)) return value;
    throw error;
  };
}

function Value({ secret, version }: { readonly secret: KvValue | undefined; readonly version: number }): JSX.Element {
  if (secret === undefined)
    return (
      <EmptyState title={version === 0 ? 'Secret not found' : `Version ${version} is deleted`}>
        <p>
          {version === 0
            ? 'No secret has been written at this path.'
            : 'You can undelete it below unless it has been destroyed.'}
        </p>
      </EmptyState>
    );
  const entries = Object.entries(secret.fields);
  const references = new Map(Object.entries(secret.references));
  if (entries.length === 0) return <EmptyState title="This secret has no fields" />;
  return (
    <dl class="fields">
      {entries.map(([key, value]) => (
        <div key={key}>
          <dt class="mono">{key}</dt>
          <dd>
            <MaskedValue text={formatValue(value)} name={key} />
            {references.has(key) ? (
              <span class="muted">Follows {listReferencedNames(references.get(key) ?? '').join(', ')}</span>
            ) : null}
          </dd>
        </div>
      ))}
    </dl>
  );
}

function CustomMetadata({ notes }: { readonly notes: JsonObject }): JSX.Element | null {
  const entries = Object.entries(notes);
  if (entries.length === 0) return null;
  return (
    <ul class="notes" aria-label="Custom metadata">
      {entries.map(([key, value]) => (
        <li key={key}>
          <b>{key}</b> {formatValue(value)}
        </li>
      ))}
    </ul>
  );
}

interface DeleteButtonProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly isDeleted: boolean;
  readonly state: SeenState;
  readonly onDone: () => void;
}

function DeleteButton({ mount, name, isDeleted, state, onDone }: DeleteButtonProps): JSX.Element {
  const session = useSession();
  const isPermanent = isDeleted || !mount.isVersioned;
  const kind = isDeleted ? 'metadata' : 'data';
  const path = buildKvPolicyPath(mount, kind, name);
  return (
    <IfAllowed path={path} to="delete">
      <ConfirmButton
        label="Delete"
        question={isPermanent ? `Permanently delete ${name}?` : `Delete ${name}?`}
        {...(isPermanent ? { confirmation: name } : {})}
        change={{ operation: 'delete', path }}
        onConfirm={async () => {
          await session.request(buildKvApiPath(mount, kind, name), { method: 'DELETE', precondition: state });
          if (isPermanent) navigate(buildLink('secrets', [mount.path, ...name.split('/').slice(0, -1), '']));
          else onDone();
        }}
      >
        {isPermanent
          ? 'This deletes the secret with all its versions and metadata. It cannot be undone.'
          : 'Clients can no longer read the latest version. You can undelete it from the version list.'}
      </ConfirmButton>
    </IfAllowed>
  );
}

import { listReferencedNames } from '@lockstep/service/editable-secret';
import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { hasStatus } from '../api/request.ts';
import type { JsonObject } from '../api/fields.ts';
import {
  buildKvGetCommand,
  readSecretHistory,
  type KvMount,
  buildKvPolicyPath,
  type SecretHistory,
  formatValue,
  type SecretValue as KvValue,
  findSecret,
} from '../api/kv.ts';
import { type Session, useSession } from '../api/session.ts';
import { type QueryState, useQuery } from '../api/use-query.ts';
import { DeleteLatestButton, DeletePermanentlyButton, RollbackButton, VersionButton } from './secret-actions.tsx';
import { CopyButton, MaskedValue } from '../components/masked-value.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { navigate, buildLink } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { EditMetadataButton, RotationDate } from './edit-metadata.tsx';
import { SecretEditor } from './edit-secret.tsx';
import { SecretVersionList, type VersionsProps } from './secret-versions.tsx';
import { canReadReport } from '../api/access-reports.ts';
import { SecretAccess } from './inventory/path.tsx';
import { joinStates, unknownState } from '../api/precondition.ts';

interface SecretProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly query: URLSearchParams;
}

/** Without access to the metadata, only `current` and `state` may be known. */
type KnownHistory = SecretHistory & { readonly hasMetadata: boolean };

const noHistory: KnownHistory = {
  versions: [],
  current: 0,
  customMetadata: {},
  nextRotationMs: Number.NaN,
  state: unknownState,
  hasMetadata: false,
};

/** Page that shows a secret's masked value, versions and actions. */
export function SecretPage({ mount, name, query }: SecretProps): JSX.Element {
  const { namespace } = useSession();
  const secretLink = buildLink('secrets', [mount.path, ...name.split('/')]);
  const isEditing = query.has('edit');
  // The editor compares with the latest version, which is the one that it replaces.
  const version = isEditing || !mount.isVersioned ? undefined : Number(query.get('version') ?? 0) || undefined;
  const { history, value, refresh: readAgain, reload } = useSecret(mount, name, version, isEditing);
  // A save is reported only until the next edit or change.
  const [isSaved, setSaved] = useState(false);
  useLayoutEffect(() => {
    if (isEditing) setSaved(false);
  }, [isEditing]);
  const refresh = (): void => {
    setSaved(false);
    readAgain();
  };
  if (history.kind === 'loading' || value.kind === 'loading') return <LoadingIndicator resource="the secret" />;
  if (history.kind === 'failed') return <ApiErrorNotice error={history.error} resource="this secret" />;
  const info = history.value;
  const secret = value.kind === 'loaded' ? value.value : undefined;
  const exists = info.current > 0 || secret === undefined || secret.isLive || secret.version > 0;
  const isDenied = value.kind === 'failed' && value.error.status === 403;
  if (isEditing && value.kind === 'failed' && !isDenied)
    return <ApiErrorNotice error={value.error} resource="this value" />;
  if (isEditing)
    return (
      <SecretEditor
        mount={mount}
        name={name}
        secret={secret ?? { fields: {}, references: {}, version: info.current, isLive: true, state: info.state }}
        isReadable={secret !== undefined}
        isNameTaken={query.get('edit') === 'new' && (secret?.isLive === true || (secret?.version ?? info.current) > 0)}
        onDone={() => {
          setSaved(true);
          reload();
          navigate(secretLink);
        }}
        onCancel={() => {
          if (exists) navigate(secretLink);
          else window.history.back();
        }}
      />
    );
  const shown = version ?? (secret?.version || info.current);
  const isLatest = version === undefined || version === info.current;
  const target = { mount, name, state: joinStates(info.state, secret?.state ?? unknownState) };
  const isDeleted = secret?.isLive === false && secret.version > 0 && secret.isDestroyed !== true;
  return (
    <>
      <header class="title">
        <h1 class="mono">{name.split('/').at(-1)}</h1>
        <span class="buttons">
          {exists && !isDenied ? (
            <CopyButton text={buildKvGetCommand(namespace, mount, name)} label="Copy command" />
          ) : null}
          {info.hasMetadata ? (
            <EditMetadataButton path={buildKvPolicyPath(mount, 'metadata', name)} onDone={refresh} />
          ) : null}
          <IfAllowed path={buildKvPolicyPath(mount, 'data', name)}>
            <a class="button" href={`${secretLink}?edit=yes`}>
              {exists ? 'Edit' : 'Create'}
            </a>
          </IfAllowed>
          {mount.isVersioned && isLatest && secret?.isLive !== false ? (
            <DeleteLatestButton {...target} version={shown} onDone={refresh} />
          ) : null}
          {isDeleted && !info.hasMetadata ? (
            <VersionButton {...target} version={shown} isDeleted onDone={refresh} />
          ) : null}
          {exists || info.hasMetadata ? <DeletePermanentlyButton {...target} /> : null}
        </span>
      </header>
      {secret?.isLive === true && !isLatest ? (
        <div class="waiting" role="status">
          This is version {shown}. "Edit" changes <a href={secretLink}>the latest version</a>
          {info.current > 0 ? `, which is ${info.current}` : ''}.{' '}
          {shown < info.current && !info.hasMetadata ? (
            <RollbackButton {...target} version={shown} current={info.current} />
          ) : null}
        </div>
      ) : null}
      {isSaved && isDenied ? (
        <p class="verdict" role="status">
          The secret is saved.
        </p>
      ) : null}
      {value.kind === 'failed' ? <ApiErrorNotice error={value.error} resource="this value" /> : null}
      {secret?.isLive === true ? <Value secret={secret} /> : null}
      {secret?.isLive === false ? <MissingValue secret={secret} requested={version} /> : null}
      <CustomMetadata notes={info.customMetadata} />
      {exists ? (
        <Details
          mount={mount}
          name={name}
          history={info}
          shown={shown}
          isShownLive={secret?.isLive}
          onChange={refresh}
        />
      ) : null}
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
      {canReadReport(permissions, 'path') ? (
        <SecretAccess key={history.current} path={buildKvPolicyPath(mount, 'data', name)} />
      ) : null}
    </>
  );
}

interface SecretQueries {
  readonly history: QueryState<KnownHistory>;
  readonly value: QueryState<KvValue>;
  readonly refresh: () => void;
  /** Unlike `refresh`, discards the old version at once, so that it cannot be edited. */
  readonly reload: () => void;
}

/** Reads the history and the value together, so that neither is shown beside an older state of the other. */
function useSecret(mount: KvMount, name: string, version: number | undefined, isEditing: boolean): SecretQueries {
  const session = useSession();
  const [reloadCount, setReloadCount] = useState(0);
  const key = JSON.stringify([name, version, isEditing, reloadCount]);
  const [history, refreshHistory] = useQuery(key, (signal) =>
    readKnownHistory(session, mount, name, { shown: version, signal }),
  );
  const [value, refreshValue] = useQuery(key, (signal) => findSecret(session, mount, name, { version, signal }));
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

/** A user may be allowed to read a secret but not its metadata. A read then tells which version is the latest. */
async function readKnownHistory(
  session: Session,
  mount: KvMount,
  name: string,
  { shown, signal }: { readonly shown: number | undefined; readonly signal: AbortSignal },
): Promise<KnownHistory> {
  const ignoreAbsence = (error: unknown) => (hasStatus(error, 403, 404) ? undefined : Promise.reject(error));
  if (mount.isVersioned && session.permissions.can(buildKvPolicyPath(mount, 'metadata', name), 'read')) {
    const history = await readSecretHistory(session, mount, name, signal).catch(ignoreAbsence);
    if (history !== undefined) return { ...history, hasMetadata: true };
  }
  const latest =
    shown === undefined ? undefined : await findSecret(session, mount, name, { signal }).catch(ignoreAbsence);
  return latest === undefined ? noHistory : { ...noHistory, current: latest.version, state: latest.state };
}

function MissingValue(props: { readonly secret: KvValue; readonly requested: number | undefined }): JSX.Element {
  const { version, isDestroyed } = props.secret;
  if (version > 0)
    return (
      <EmptyState title={`Version ${version} is ${isDestroyed === true ? 'destroyed' : 'deleted'}`}>
        <p>
          {isDestroyed === true ? 'Its fields cannot be restored.' : 'Clients cannot read it until it is undeleted.'}
        </p>
      </EmptyState>
    );
  if (props.requested === undefined)
    return (
      <EmptyState title="Secret not found">
        <p>No secret is stored at this path.</p>
      </EmptyState>
    );
  return (
    <EmptyState title={`Version ${props.requested} does not exist`}>
      <p>It was never written, or is no longer kept.</p>
    </EmptyState>
  );
}

function Value({ secret }: { readonly secret: KvValue }): JSX.Element {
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

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asNumber, asObject, asObjectArray, asString, type JsonObject } from '../../api/fields.ts';
import { joinNamespace } from '../../api/namespace-path.ts';
import { encodePath, hasStatus, type Requester, readSeen } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ConfirmButton } from '../../components/confirm-button.tsx';
import { TextField } from '../../components/forms.tsx';
import { MaskedValue } from '../../components/masked-value.tsx';
import { Breadcrumbs, Tabs } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { pickReadableValues } from '../../forms/draft.ts';
import { GeneratedForm } from '../../forms/generated-form.tsx';
import { formatLabel, type FormSchema, readRouteForm } from '../../forms/schema.ts';
import { useDiscardDrafts, useDiscardNamespaceDrafts } from '../../forms/use-draft.ts';
import { buildLink, keepPageOpen, selectNamespace } from '../../router.ts';
import { IfAllowed } from '../../components/if-allowed.tsx';
import type { SeenState } from '../../api/precondition.ts';
import { OnlyCopyDialog } from '../../components/only-copy-dialog.tsx';

/** Returns the API path of a child of the current namespace. */
export function getNamespacePath(name: string): string {
  return `sys/namespaces/${encodeURIComponent(name)}`;
}

export async function readMetadataForm(request: Requester, signal: AbortSignal): Promise<FormSchema> {
  const form = await readRouteForm(request, 'sys/namespaces/name', signal);
  return { ...form, fields: form.fields.filter(({ name }) => name === 'custom_metadata') };
}

/** A group of settings. `id` is its key in a cluster file, except for the metadata. */
interface View {
  readonly id: string;
  readonly name: string;
  readonly folder: string;
  readonly isRootOnly: boolean;
}

const metadataView: View = { id: 'metadata', name: 'Metadata', folder: 'sys/namespaces', isRootOnly: false };
const views: readonly View[] = [
  metadataView,
  { id: 'quotas', name: 'Quotas', folder: 'sys/quotas/namespace', isRootOnly: false },
  { id: 'access', name: 'Outbound access', folder: 'sys/config/namespace-access', isRootOnly: true },
];
const deletionPollIntervalMs = 1_000;

/** Page that configures, locks and deletes a child of the current namespace. */
export function NamespacePage({ name, view }: { readonly name: string; readonly view: string }): JSX.Element {
  const { request, namespace } = useSession();
  const [record, refresh] = useQuery(name, (signal) => request(getNamespacePath(name), { signal }));
  const [isDeleting, setDeleting] = useState(false);
  const offered = views.filter(({ isRootOnly }) => !isRootOnly || namespace === '');
  const active = offered.find(({ id }) => id === view) ?? metadataView;
  const isUsable = record.kind === 'loaded' && record.value.data['tainted'] !== true && !isDeleting;
  const isLocked = isUsable && record.value.data['locked'] === true;
  return (
    <>
      <Breadcrumbs links={[{ name: 'Namespaces', href: buildLink('namespaces') }]} current={name} />
      <header class="title">
        <h1 class="mono">{name}/</h1>
        {isUsable ? (
          <Actions
            name={name}
            state={record.value.state}
            isLocked={isLocked}
            onChange={refresh}
            onDelete={() => setDeleting(true)}
          />
        ) : null}
      </header>
      {isLocked ? (
        <p class="waiting">This namespace is locked. It refuses all requests, and its leases still expire.</p>
      ) : null}
      <QueryResult query={record} resource="this namespace">
        {({ data: { tainted, custom_metadata: metadata } }) =>
          tainted === true || isDeleting ? (
            <DeletionProgress name={name} />
          ) : (
            <>
              <Tabs
                label="Views"
                links={offered.map((item) => ({ name: item.name, href: buildLink('namespaces', [name, item.id]) }))}
                current={buildLink('namespaces', [name, active.id])}
              />
              <Settings
                key={`${active.id} ${isLocked}`}
                name={name}
                view={active}
                metadata={asObject(metadata)}
                onChange={refresh}
              />
            </>
          )
        }
      </QueryResult>
    </>
  );
}

interface SettingsProps {
  readonly name: string;
  readonly view: View;
  readonly metadata: JsonObject;
  readonly onChange: () => void;
}

function Settings({ name, view, metadata, onChange }: SettingsProps): JSX.Element {
  const { request } = useSession();
  const path = `${view.folder}/${name}`;
  const [query, refresh] = useQuery(path, async (signal) => ({
    form: await (view === metadataView ? readMetadataForm(request, signal) : readRouteForm(request, path, signal)),
    seen: await readSeen(request, encodePath(path), signal),
  }));
  const declareFields = (values: JsonObject): JsonObject =>
    view === metadataView ? values : { custom_metadata: metadata, [view.id]: values };
  return (
    <QueryResult query={query} resource="these settings">
      {({ form, seen }) => (
        <>
          <Usage usage={asObject(seen.value['usage'])} />
          {seen.value['inherited'] === true ? (
            <p class="muted">These values are inherited until you save them.</p>
          ) : null}
          <GeneratedForm
            form={form}
            draftKey={path}
            source={{ seen, read: () => readSeen(request, encodePath(path)) }}
            savedMessage="The settings are saved."
            submitLabel="Save"
            savePath={path}
            declare={({ stored = {}, changes }) => ({
              section: 'namespaces',
              name,
              fields: declareFields({ ...pickReadableValues(form, stored), ...changes }),
            })}
            onSubmit={async ({ stored, changes, precondition }) => {
              // A write without metadata would remove it.
              const kept = view === metadataView ? { custom_metadata: stored?.['custom_metadata'] } : {};
              await request(encodePath(path), { method: 'POST', precondition, body: { ...kept, ...changes } });
              refresh();
              onChange();
            }}
          />
        </>
      )}
    </QueryResult>
  );
}

function Usage({ usage }: { readonly usage: JsonObject }): JSX.Element | null {
  if (Object.keys(usage).length === 0) return null;
  return (
    <p class="notes">
      <span>In use:</span>
      {Object.entries(usage).map(([name, value]) => (
        <span key={name}>
          {formatLabel(name)} <b>{asNumber(value).toLocaleString()}</b>
        </span>
      ))}
    </p>
  );
}

interface ActionsProps {
  readonly name: string;
  readonly state: SeenState;
  readonly isLocked: boolean;
  readonly onChange: () => void;
  readonly onDelete: () => void;
}

function Actions({ name, state, isLocked, onChange, onDelete }: ActionsProps): JSX.Element {
  const { request, namespace } = useSession();
  const [unlockKey, setUnlockKey] = useState('');
  const discardDrafts = useDiscardDrafts();
  const discardNamespaceDrafts = useDiscardNamespaceDrafts();
  const lock = async (): Promise<void> => {
    const { data } = await keepPageOpen(
      request(`sys/namespaces/api-lock/lock/${encodeURIComponent(name)}`, {
        method: 'POST',
        precondition: state,
        body: {},
      }),
    );
    setUnlockKey(asString(data['unlock_key']));
  };
  // A failed refresh removes this component, so it must wait until the key is stored.
  const closeKey = (): void => {
    setUnlockKey('');
    onChange();
  };
  const remove = async (): Promise<void> => {
    await request(getNamespacePath(name), { method: 'DELETE', precondition: state });
    discardDrafts(buildLink('namespaces', [name]));
    discardNamespaceDrafts(joinNamespace(namespace, name));
    onDelete();
  };
  return (
    <span class="buttons">
      {isLocked ? (
        <IfAllowed path={`sys/namespaces/api-lock/unlock/${name}`}>
          <UnlockButton name={name} state={state} onChange={onChange} />
        </IfAllowed>
      ) : (
        <IfAllowed path={`sys/namespaces/api-lock/lock/${name}`}>
          <ConfirmButton label="Lock" question={`Lock ${name}?`} onConfirm={lock}>
            All requests to it and to the namespaces below it fail until it is unlocked.
          </ConfirmButton>
        </IfAllowed>
      )}
      <IfAllowed path={`sys/namespaces/${name}`} to="delete">
        <ConfirmButton
          label="Delete"
          question={`Delete ${name}?`}
          confirmation={name}
          change={{ operation: 'delete', path: `sys/namespaces/${name}` }}
          onConfirm={remove}
        >
          This deletes all of its secrets and keys, and revokes its tokens and leases. It cannot be undone.
        </ConfirmButton>
      </IfAllowed>
      <button type="button" disabled={isLocked} onClick={() => selectNamespace(joinNamespace(namespace, name))}>
        Open
      </button>
      {unlockKey === '' ? null : (
        <OnlyCopyDialog
          fileName={`${name}-unlock-key.txt`}
          text={unlockKey}
          title={`${name} is locked`}
          onClose={closeKey}
        >
          <p>Copy the unlock key now. Without it, unlocking requires sudo.</p>
          <MaskedValue text={unlockKey} name="the unlock key" />
        </OnlyCopyDialog>
      )}
    </span>
  );
}

function UnlockButton({ name, state, onChange }: Pick<ActionsProps, 'name' | 'state' | 'onChange'>): JSX.Element {
  const { request } = useSession();
  const unlock = async (field: (name: string) => string): Promise<void> => {
    const body = field('key').trim() === '' ? {} : { unlock_key: field('key').trim() };
    await request(`sys/namespaces/api-lock/unlock/${encodeURIComponent(name)}`, {
      method: 'POST',
      precondition: state,
      body,
    });
    onChange();
  };
  return (
    <ConfirmButton
      label="Unlock"
      question={`Unlock ${name}?`}
      isDangerous={false}
      fields={<TextField name="key" label="Unlock key" type="password" hint="Not needed with sudo" isMono />}
      onConfirm={unlock}
    />
  );
}

function DeletionProgress({ name }: { readonly name: string }): JSX.Element {
  const { request } = useSession();
  const [isDone, setDone] = useState(false);
  const read = async (signal: AbortSignal): Promise<JsonObject> => {
    try {
      return asObject((await request(getNamespacePath(name), { signal })).data['deletion']);
    } catch (error) {
      if (!hasStatus(error, 404)) throw error;
      setDone(true);
      return {};
    }
  };
  const [deletion] = useQuery(name, read, isDone ? undefined : deletionPollIntervalMs);
  if (isDone) return <Deleted />;
  return (
    <QueryResult query={deletion} resource="this namespace" showsCheckTime>
      {({ mounts_remaining: mounts, leases_remaining: leases, stuck_leases: stuck, paused }) => (
        <>
          <p class="waiting" role="status">
            The namespace is being deleted. Mounts left: {asNumber(mounts)}. Leases left: {asNumber(leases)}.
          </p>
          {paused === true ? (
            <p class="notice">
              The deletion is paused after a restore or recovery. It continues when an operator runs{' '}
              <code>lockstep lease resume</code>.
            </p>
          ) : null}
          {asObjectArray(stuck).map(({ lease_id: id, error }) => (
            <p key={asString(id)} class="error">
              <code>{asString(id)}</code> {asString(error)}
            </p>
          ))}
        </>
      )}
    </QueryResult>
  );
}

function Deleted(): JSX.Element {
  return (
    <p class="verdict" role="status">
      The namespace is deleted.
    </p>
  );
}

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asObject, asObjectArray, asString, type JsonObject } from '../../api/fields.ts';
import type { Mount } from '../../api/mounts.ts';
import { ApiError, type ApiResponse, encodePath } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ConfirmButton } from '../../components/confirm-button.tsx';
import { Dialog } from '../../components/forms.tsx';
import { Breadcrumbs, type Link } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { ResponseFields } from '../../components/response-fields.tsx';
import { ResourceForm } from '../../forms/resource-form.tsx';
import { getResourcePath, readDeletedEntries, type ResourceRef, readSeenResource } from '../../forms/resources.ts';
import { capitalize, isPrincipalType } from '../../forms/schema.ts';
import { keepPageOpen, navigate } from '../../router.ts';
import { ObjectTabs } from '../inventory/object-tabs.tsx';
import { DerivedNotice, useDerivation } from '../services/derived-notice.tsx';
import { ResourceHolders } from './resource-holders.tsx';
import { formatNames } from '../../components/count.ts';
import { useShownState } from '../../forms/use-edit.ts';
import { useDiscardDrafts } from '../../forms/use-draft.ts';
import { useOwnLoginEffect } from './own-login.ts';
import { ResourceStatus } from './resource-status.tsx';
import { buildMountLink } from './mount-list.tsx';
import { TeamDerivedNotice, useDerivingTeam } from '../teams/notices.tsx';
import { joinStates, type Seen, unknownState } from '../../api/precondition.ts';
import { OnlyCopyDialog } from '../../components/only-copy-dialog.tsx';

interface ResourcePageProps {
  /** Undefined for `identity`. */
  readonly mount: Mount | undefined;
  /** An empty name in a collection stands for a new resource. */
  readonly resource: ResourceRef;
  readonly links: readonly Link[];
  readonly backLink: string;
}

/** Page that creates, edits or deletes one resource of a mount. */
export function ResourcePage({ mount, resource, links, backLink }: ResourcePageProps): JSX.Element {
  const { request } = useSession();
  const { type, name } = resource;
  const isNew = type.isCollection && name === '';
  const [stored, refresh] = useQuery(getResourcePath(resource), async (signal) => {
    const found = isNew ? undefined : await readSeenResource(request, resource, signal);
    if (found === undefined && name !== '') throw new ApiError(404, `${getResourcePath(resource)} does not exist`);
    return found;
  });
  const [saved, setSaved] = useState<ApiResponse>();
  const [shown, onDiscard] = useShownState(stored);
  const seen = shown.kind === 'loaded' ? shown.value : undefined;
  const values = seen?.value;
  const title = isNew ? `New ${type.noun}` : asString(values?.['name']) || name || capitalize(type.noun);
  const team = useDerivingTeam(getResourcePath(resource));
  const derivation = useDerivation(getResourcePath(resource));
  const ownLogin = useOwnLoginEffect(mount, getResourcePath(resource));
  const goBack = (): void => navigate(backLink);
  const onSaved = (response: ApiResponse): void => {
    const hasSecret = values === undefined && type.returnsOnlyCopy && Object.keys(response.data).length > 0;
    if (hasSecret) setSaved(response);
    else void ownLogin.onSaved().then(goBack);
  };
  return (
    <>
      <Breadcrumbs links={links} current={title} />
      <header class="title">
        <h1 class={name === '' ? undefined : 'mono'}>{title}</h1>
        {seen === undefined || team !== undefined ? null : (
          <Actions
            mount={mount}
            resource={resource}
            title={title}
            seen={seen}
            isDerived={derivation !== undefined}
            onChange={refresh}
            onDeleted={goBack}
          />
        )}
      </header>
      <DerivedNotice derivation={derivation} />
      <TeamDerivedNotice team={team} />
      {values !== undefined && isPrincipalType(type) ? (
        <ObjectTabs
          path={getResourcePath(resource)}
          editLink={buildMountLink(type.mount, [type.path, name])}
          current="edit"
        />
      ) : null}
      {values === undefined ? null : <IdentityNotes stored={values} />}
      {values !== undefined && type.mount === 'identity' && type.path === 'oidc/client' ? (
        <ResponseFields
          data={{ client_id: values['client_id'], client_secret: values['client_secret'] }}
          isMasked={(field) => field === 'client_secret'}
        />
      ) : null}
      {values === undefined ? null : <ResourceStatus resource={resource} stored={values} />}
      <QueryResult query={stored} resource={`this ${type.noun}`}>
        {(found) =>
          found !== undefined && (type.editForm.update === 'none' || team !== undefined || derivation !== undefined) ? (
            <ResponseFields data={found.value} isMasked={() => false} />
          ) : (
            <ResourceForm
              resource={resource}
              key={found?.state.tokens.join()}
              seen={found}
              onSaved={({ response }) => onSaved(response)}
              onDiscard={onDiscard}
              onCancel={goBack}
            />
          )
        }
      </QueryResult>
      {saved === undefined ? null : <ResultDialog title="Saved" response={saved} onClose={goBack} />}
    </>
  );
}

/** Shows the ID and the aliases of a resource that has them. */
function IdentityNotes({ stored }: { readonly stored: JsonObject }): JSX.Element | null {
  if (typeof stored['id'] !== 'string') return null;
  return (
    <p class="notes">
      <span>
        ID <b class="mono">{stored['id']}</b>
      </span>
      {asObjectArray(stored['aliases']).map((alias) => (
        <span key={asString(alias['id'])}>
          {asString(alias['mount_path'])} <b>{asString(alias['name'])}</b>
        </span>
      ))}
    </p>
  );
}

interface ActionsProps extends Pick<ResourcePageProps, 'mount' | 'resource'> {
  readonly title: string;
  readonly seen: Seen<JsonObject>;
  readonly isDerived: boolean;
  readonly onChange: () => void;
  readonly onDeleted: () => void;
}

function Actions({ mount, resource, title, seen, isDerived, onChange, onDeleted }: ActionsProps): JSX.Element {
  const { request, permissions } = useSession();
  const { type, name } = resource;
  const { state, value } = seen;
  const account = asString(value['username']) || asString(asObject(value['connection_details'])['username']);
  const secondAccount = asString(value['second_username']);
  const actions = type.actions
    .map((action) => ({
      ...action,
      isRotation: action.path.includes('rotate'),
      path: `${type.mount}/${action.path.replace('{name}', () => name)}`,
    }))
    .filter(({ path, method }) => permissions.can(path, method === 'GET' ? 'read' : 'update'));
  const [result, setResult] = useState<Result>();
  // A failed refresh removes this component, so it must wait until a secret in the result is stored.
  const closeResult = (): void => {
    setResult(undefined);
    onChange();
  };
  return (
    <span class="buttons">
      {actions.map((action) => (
        <ConfirmButton
          key={action.path}
          label={action.title}
          question={`${action.title} for ${title}?`}
          isDangerous={action.isRotation}
          onConfirm={async () => {
            const sent = request(
              encodePath(action.path),
              action.method === 'GET' ? { precondition: state } : { method: 'POST', precondition: state, body: {} },
            );
            const response = await (action.isRotation ? sent : keepPageOpen(sent));
            const { outcome } = action;
            const isRotated = outcome === '' && response.warnings.length === 0;
            setResult(
              action.isRotation
                ? { title: isRotated ? 'Rotated' : title, outcome, response: { ...response, data: {} } }
                : {
                    title: `${action.title} for ${title}`,
                    outcome,
                    response,
                    isRepeatable: action.method === 'GET' && response.leaseId === '',
                  },
            );
          }}
        >
          {action.isRotation ? (
            <>
              This changes <code>{getResourcePath(resource)}</code>, and cannot be undone. {action.effect}
              {secondAccount === '' ? null : (
                <>
                  {' '}
                  The accounts <code>{account}</code> and <code>{secondAccount}</code> alternate. This replaces the
                  password of the one that clients do not get now. To replace both passwords, rotate twice.
                </>
              )}
              {account === '' || secondAccount !== '' ? null : (
                <>
                  {' '}
                  The account is <code>{account}</code>, as saved.
                </>
              )}
            </>
          ) : (
            action.effect || undefined
          )}
        </ConfirmButton>
      ))}
      {type.isDeletable && !isDerived && permissions.can(getResourcePath(resource), 'delete') ? (
        <DeleteButton {...{ mount, resource, title, seen, onDeleted }} />
      ) : null}
      {result === undefined ? null : <ResultDialog {...result} onClose={closeResult} />}
    </span>
  );
}

function DeleteButton({
  mount,
  resource,
  title,
  seen,
  onDeleted,
}: Omit<ActionsProps, 'onChange' | 'isDerived'>): JSX.Element | null {
  const { request } = useSession();
  const { type, name } = resource;
  const path = getResourcePath(resource);
  const discardDrafts = useDiscardDrafts();
  const ownLogin = useOwnLoginEffect(mount, path);
  const [listed] = useQuery(path, (signal) => readDeletedEntries(request, resource, signal));
  if (listed.kind === 'loading' && type.deletedList !== '') return null;
  const entries = listed.kind === 'loaded' ? listed.value : { value: [], state: unknownState };
  const listName = type.deletedList.split('/').at(-1);
  return (
    <ConfirmButton
      label="Delete"
      question={`Delete ${title}?`}
      confirmation={title}
      change={{ operation: 'delete', path }}
      onConfirm={async () => {
        await request(encodePath(path), { method: 'DELETE', precondition: joinStates(seen.state, entries.state) });
        discardDrafts(buildMountLink(type.mount, type.isCollection ? [type.path, name] : [type.path]));
        onDeleted();
        await ownLogin.onDeleted();
      }}
    >
      This deletes <code>{path}</code>, and cannot be undone.
      {type.deleteSummary === '' ? null : ` Effect: ${type.deleteSummary}.`}
      {entries.value.length === 0 ? null : ` It deletes these ${listName}: ${formatNames(entries.value)}.`}
      {listed.kind === 'failed' ? ` The ${listName} could not be listed, so there may be others.` : null}
      {ownLogin.warning}
      <ResourceHolders resource={resource} stored={seen.value} />
    </ConfirmButton>
  );
}

interface Result {
  readonly title: string;
  readonly response: ApiResponse;
  readonly outcome?: string;
  /** True if the response can be read again, as a role ID can. A read that creates a lease cannot. */
  readonly isRepeatable?: boolean;
}

function ResultDialog(props: Result & { readonly onClose: () => void }): JSX.Element {
  const { title, response, outcome = '', isRepeatable = false, onClose } = props;
  const { barcode, ...fields } = response.data;
  if (isRepeatable || Object.keys(fields).length === 0)
    return (
      <Dialog title={title} onClose={onClose} isResult>
        {outcome === '' ? null : <p role="status">{outcome}</p>}
        {isRepeatable ? <ResponseFields data={fields} /> : null}
        <button type="button" onClick={onClose}>
          Done
        </button>
      </Dialog>
    );
  return (
    <OnlyCopyDialog
      title={title}
      fileName={`${title}.json`}
      text={JSON.stringify(fields, undefined, 2)}
      onClose={onClose}
    >
      {typeof barcode === 'string' ? <img alt="QR code of the key" src={`data:image/png;base64,${barcode}`} /> : null}
      <ResponseFields data={fields} />
    </OnlyCopyDialog>
  );
}

import type { ProposedChange } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { canReadReport, deniesKnownAccess, mayDeny } from '../api/access-reports.ts';
import { findOwnerKind, readOwner } from '../api/aliases.ts';
import { asObject, asString, type JsonObject } from '../api/fields.ts';
import type { ApiResponse } from '../api/request.ts';
import { useSession } from '../api/session.ts';
import { type ClusterFileEntry, declareResource } from './cluster-file.ts';
import type { Draft } from './draft.ts';
import { type FormValues, GeneratedForm, type SubmittedValues } from './generated-form.tsx';
import { createResource, editResource, getResourcePath, type ResourceRef, readSeenResource } from './resources.ts';
import { formatLabel, isPrincipalType } from './schema.ts';
import { joinStates, type Precondition, type Seen, type SeenState, unknownState } from '../api/precondition.ts';
import { useImpactConfirmation } from '../reports/use-impact-confirmation.tsx';
import { describeLowerMountLimit } from './version-limit.ts';
import { keepPageOpen } from '../router.ts';

const endedLoginsWarning =
  'Each login that the new settings would refuse ends at once, with its tokens and leases, such as database accounts. ' +
  "A user's new password ends her earlier logins. Restoring the settings does not restore them.";

export interface SavedResource extends FormValues {
  readonly response: ApiResponse;
  readonly entry: ClusterFileEntry | undefined;
}

interface ResourceFormProps {
  /** For a new resource, the name is only a suggestion. */
  readonly resource: ResourceRef;
  /** The stored values, or undefined to create the resource. */
  readonly seen: Seen<JsonObject> | undefined;
  readonly presets?: Draft | undefined;
  readonly submitLabel?: string;
  /** Throws to refuse the values before they are sent. */
  readonly validate?: ((changes: JsonObject) => void) | undefined;
  /** See `EditSource`. */
  readonly onDiscard?: (latest: Seen<JsonObject>) => void;
  readonly onSaved: (saved: SavedResource) => void;
  readonly onCancel?: () => void;
}

/**
 * Creates or edits a role, user, configuration or other resource. It asks before a change that ends access or is
 * permanent.
 */
export function ResourceForm(props: ResourceFormProps): JSX.Element {
  const { resource, seen, onSaved } = props;
  const { type } = resource;
  const { request, permissions, mounts } = useSession();
  const [confirmImpact, impactDialog] = useImpactConfirmation();
  const path = getResourcePath(resource);
  const asksForName = seen === undefined && type.isCollection && type.createPath === undefined;
  const getName = (values: FormValues): string => (asksForName ? values.name : resource.name);
  const declare = (values: SubmittedValues): ClusterFileEntry | undefined =>
    declareResource({ type, name: getName(values) || 'NAME' }, values.stored, values.changes);
  const question = `Save ${asString(seen?.value['name']) || resource.name || `this ${type.noun}`}?`;
  const confirmOneWayFlags = async (stored: JsonObject, changes: JsonObject): Promise<void> => {
    const listChanged = (isOn: boolean): string =>
      type.createForm.fields
        .filter(({ name, isOneWay }) => isOneWay && changes[name] === isOn && stored[name] === !isOn)
        .map(({ name }) => formatLabel(name))
        .join(' and ');
    // As in Vault, the transit engine accepts such a request and keeps the flag.
    if (listChanged(false) !== '') throw new Error(`Not saved: ${listChanged(false)} cannot be turned off.`);
    if (listChanged(true) !== '')
      await confirmImpact({ question, children: `${listChanged(true)} cannot be turned off again for ${path}.` });
  };
  /** A group has one alias, so moving another one to it deletes the first. Returns the state of that group. */
  const confirmAliasMove = async (stored: JsonObject, changes: JsonObject): Promise<SeenState> => {
    const groupId = asString(changes['canonical_id']) || asString(changes['entity_id']);
    if (findOwnerKind(path) !== 'group' || groupId === '' || groupId === stored['canonical_id']) return unknownState;
    const ask = (children: string): Promise<void> =>
      confirmImpact({ question: `Move ${asString(stored['name'])} to another group?`, children });
    const group = await readOwner(request, 'group', groupId);
    if (group === undefined) {
      await ask(`You may not read the group ${groupId}. If it has an alias, saving deletes that alias.`);
      return unknownState;
    }
    const alias = asString(asObject(group.value['alias'])['name']);
    if (alias !== '')
      await ask(
        `Saving deletes the alias ${alias} of the group ${asString(group.value['name'])}, and removes the group's members.`,
      );
    return group.state;
  };
  /** A lost login or policy revokes leases for good, so its possibility suffices. Other changes can be undone. */
  const confirmDenials = async (change: ProposedChange, changes: JsonObject): Promise<void> => {
    if (Object.keys(changes).length === 0) return;
    const mayCheck = canReadReport(permissions, 'impact');
    if (path.startsWith('auth/')) {
      // A password also ends the logins that have no recorded use.
      if ('password' in changes || !mayCheck || (await mayDeny(request, change, true)))
        await confirmImpact({ question, change, children: endedLoginsWarning });
      return;
    }
    const needsConfirmation = isPrincipalType(type) || findOwnerKind(path) !== undefined ? mayDeny : deniesKnownAccess;
    if (mayCheck && (await needsConfirmation(request, change))) await confirmImpact({ question, change });
  };
  /** Asks the questions that an edit needs. Returns its precondition, with the state that they have shown. */
  const confirmEdit = async (stored: JsonObject, { changes, precondition }: SubmittedValues): Promise<Precondition> => {
    const shown = await confirmAliasMove(stored, changes);
    await confirmOneWayFlags(stored, changes);
    const isKvMount = mounts.some((mount) => mount.path === type.mount && mount.type === 'kv-v2');
    const loss = isKvMount ? describeLowerMountLimit(stored, changes) : undefined;
    if (loss !== undefined) await confirmImpact({ question: `Keep fewer versions in ${type.mount}/?`, children: loss });
    // The check needs no secret value.
    const isSensitive = (key: string): boolean =>
      type.editForm.fields.some((field) => field.name === key && field.isSensitive);
    const fields = Object.fromEntries(
      Object.entries(changes).map(([key, value]) => [key, isSensitive(key) ? null : value]),
    );
    await confirmDenials({ operation: 'write', path: `${path}${type.editSuffix}`, fields }, changes);
    return precondition === 'create' || 'exempt' in precondition ? precondition : joinStates(precondition, shown);
  };
  const edit = async (stored: JsonObject, values: SubmittedValues): Promise<ApiResponse> => {
    const precondition = await confirmEdit(stored, values);
    return await editResource(request, resource, { value: stored, precondition }, values.changes);
  };
  const create = async (name: string, changes: JsonObject): Promise<ApiResponse> => {
    const formatValue = (key: string): string =>
      asString(changes[key] ?? type.createForm.fields.find((field) => field.name === key)?.creationDefault);
    if (type.creationEffect !== '')
      await confirmImpact({
        label: 'Create',
        question: `Create ${getResourcePath({ type, name })}?`,
        children: type.creationEffect.replaceAll(/\{(\w+)\}/g, (_, field: string) => formatValue(field)),
      });
    const response = createResource(request, { type, name }, changes);
    return await (type.returnsOnlyCopy ? keepPageOpen(response) : response);
  };
  const read = async (): Promise<Seen<JsonObject>> => {
    const latest = await readSeenResource(request, resource);
    if (latest === undefined) throw new Error(`Not saved: ${path} has been deleted.`);
    return latest;
  };
  return (
    <>
      <GeneratedForm
        form={seen === undefined ? type.createForm : type.editForm}
        draftKey={seen === undefined && type.isCollection ? `new ${path} ${JSON.stringify(props.presets)}` : path}
        source={seen && { seen, read, onDiscard: props.onDiscard }}
        readCreated={
          type.isCollection || type.editForm.update === 'none' ? undefined : () => readSeenResource(request, resource)
        }
        presets={seen === undefined ? props.presets : undefined}
        nameField={asksForName ? { label: 'Name', value: resource.name } : undefined}
        submitLabel={props.submitLabel ?? (seen === undefined && type.isCollection ? 'Create' : 'Save')}
        savePath={seen && `${path}${type.editSuffix}`}
        declare={declare}
        onCancel={props.onCancel}
        onSubmit={async (values) => {
          const name = getName(values);
          const { changes, stored } = values;
          props.validate?.(changes);
          const response = await (stored === undefined ? create(name, changes) : edit(stored, values));
          onSaved({ name, changes, response, entry: declare(values) });
        }}
      />
      {impactDialog}
    </>
  );
}

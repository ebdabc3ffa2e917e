import type { ProposedChange } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { LeaseHolders } from '../../reports/lease-holders.tsx';
import { canReadReport, mayDeny } from '../../api/access-reports.ts';
import { buildEnableBody, getMountSystemPath, type Mount, readMountForm, listManagedMounts } from '../../api/mounts.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ConfirmButton } from '../../components/confirm-button.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { declareMount } from '../../forms/cluster-file.ts';
import { GeneratedForm, type SubmittedValues } from '../../forms/generated-form.tsx';
import { navigate } from '../../router.ts';
import { buildMountLink, getMountListLink } from './mount-list.tsx';
import { joinStates, type Seen, type SeenState } from '../../api/precondition.ts';
import { useImpactConfirmation } from '../../reports/use-impact-confirmation.tsx';
import { readState } from '../../api/request.ts';
import { useDiscardDrafts } from '../../forms/use-draft.ts';
import { useOwnLoginEffect } from './own-login.ts';
import { asObject, type JsonObject } from '../../api/fields.ts';

interface MountSettingsProps {
  readonly mount: Mount;
  readonly onChange: () => void;
}

/** Tunes or disables a mount. */
export function MountSettings({ mount, onChange }: MountSettingsProps): JSX.Element {
  const { request, permissions } = useSession();
  const { path, type } = mount;
  const mountClass = path.startsWith('auth/') ? 'auth' : 'secret';
  const read = async (signal?: AbortSignal): Promise<Seen<JsonObject>> => {
    // The state is read first, so that it is never newer than the values shown.
    const state = await readState(request, `${getMountSystemPath(path)}/tune`, signal);
    const { mounts } = await listManagedMounts({ request, permissions }, mountClass, signal);
    const latest = mounts.find((one) => one.path === path);
    if (latest === undefined) throw new Error(`Someone has disabled ${path}/.`);
    if (latest.accessor !== mount.accessor)
      throw new Error(`Someone has disabled ${path}/, and enabled another mount there. Open it from the list.`);
    return { value: latest.settings, state };
  };
  const [query, refresh] = useQuery(path, async (signal) => ({
    // The user may be allowed only one of the two reads.
    mountState: await readState(request, getMountSystemPath(path), signal),
    seen: await read(signal),
    schema: await readMountForm(request, mountClass, signal),
  }));
  const systemPath = decodeURIComponent(getMountSystemPath(path));
  const isTunable = ({ name }: { readonly name: string }): boolean =>
    name !== 'type' && (mount.isPlugin || !name.startsWith('plugin_'));
  const [confirmImpact, impactDialog] = useImpactConfirmation();
  const save = async ({ stored = {}, changes, precondition }: SubmittedValues): Promise<void> => {
    requireLockoutSettings(stored, changes);
    const change: ProposedChange = { operation: 'write', path: `${systemPath}/tune`, fields: changes };
    if (canReadReport(permissions, 'impact') && (await mayDeny(request, change)))
      await confirmImpact({ question: `Tune ${path}/?`, change });
    await request(`${getMountSystemPath(path)}/tune`, { method: 'POST', precondition, body: changes });
    refresh();
    onChange();
  };
  return (
    <QueryResult query={query} resource="the mount settings">
      {({ schema, seen, mountState }) => (
        <>
          <GeneratedForm
            draftKey={systemPath}
            form={{ ...schema, fields: schema.fields.filter(isTunable) }}
            source={{ seen, read }}
            submitLabel="Save"
            savedMessage="The settings are saved."
            savePath={`${systemPath}/tune`}
            declare={({ stored, changes }) => declareMount(path, buildEnableBody({ type, ...stored, ...changes }))}
            onSubmit={save}
          />
          {impactDialog}
          {path === 'auth/token' || !permissions.can(systemPath, 'delete') ? null : (
            <DisableButton mount={mount} mountClass={mountClass} state={joinStates(mountState, seen.state)} />
          )}
        </>
      )}
    </QueryResult>
  );
}

/** The server keeps a lockout setting that a request omits, so removing one from the form would have no effect. */
function requireLockoutSettings(stored: JsonObject, { user_lockout_config: entered }: JsonObject): void {
  if (entered === undefined) return;
  const removed = Object.entries(asObject(stored['user_lockout_config']))
    .filter(([name, value]) => value !== false && !(name in asObject(entered)))
    .map(([name]) => name);
  if (removed.length > 0) throw new Error(`Not saved: ${removed.join(', ')} cannot be removed. Enter a value instead.`);
}

function DisableButton({
  mount,
  mountClass,
  state,
}: {
  readonly state: SeenState;
  readonly mount: Mount;
  readonly mountClass: 'auth' | 'secret';
}): JSX.Element {
  const { request } = useSession();
  const { path } = mount;
  const discardDrafts = useDiscardDrafts();
  const ownLogin = useOwnLoginEffect(mount, path);
  return (
    <ConfirmButton
      label="Disable this mount"
      question={`Disable ${path}/?`}
      confirmation={path}
      change={{ operation: 'delete', path: decodeURIComponent(getMountSystemPath(path)) }}
      onConfirm={async () => {
        await request(getMountSystemPath(path), { method: 'DELETE', precondition: state });
        discardDrafts(buildMountLink(path));
        navigate(getMountListLink(mountClass).href);
        await ownLogin.onDeleted();
      }}
    >
      This deletes all of its data and revokes its {mountClass === 'auth' ? 'tokens' : 'leases'}. It cannot be undone.
      {ownLogin.warning}
      <LeaseHolders prefixes={[`${path}/`]} />
    </ConfirmButton>
  );
}

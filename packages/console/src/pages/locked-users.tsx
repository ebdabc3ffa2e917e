import type { JSX } from 'preact';
import { asObjectArray, asString, asStringArray } from '../api/fields.ts';
import { encodePath, type Requester } from '../api/request.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ConfirmButton } from '../components/confirm-button.tsx';
import { IfAllowed } from '../components/if-allowed.tsx';
import { Breadcrumbs } from '../components/navigation.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { type Columns, PagedTable } from '../reports/paged-list.tsx';
import { buildLink } from '../router.ts';

const pollIntervalMs = 30_000;

interface LockedUser {
  readonly name: string;
  readonly mountPath: string;
  readonly mountAccessor: string;
}

/** Page that lists and unlocks the users who are locked out after failed logins. */
export function LockedUsersPage(): JSX.Element {
  const { request } = useSession();
  const [query, refresh] = useQuery('locked users', (signal) => listLockedUsers(request, signal), pollIntervalMs);
  const columns: Columns<LockedUser> = {
    User: ({ name }) => <bdi class="mono">{name}</bdi>,
    'Auth method': ({ mountPath }) => <code>{mountPath}</code>,
    Actions: (user) => <UnlockButton user={user} onUnlocked={refresh} />,
  };
  return (
    <>
      <Breadcrumbs links={[{ name: 'Access', href: buildLink('access') }]} current="Locked users" />
      <h1>Locked users</h1>
      <QueryResult query={query} resource="the locked users" showsCheckTime>
        {(items) => (
          <PagedTable
            title="In this namespace"
            empty="No user is locked out."
            source={{ items, total: items.length }}
            columns={columns}
          />
        )}
      </QueryResult>
    </>
  );
}

function UnlockButton(props: { readonly user: LockedUser; readonly onUnlocked: () => void }): JSX.Element {
  const { request } = useSession();
  const { name, mountPath, mountAccessor } = props.user;
  const path = `sys/locked-users/${mountAccessor}/unlock/${name}`;
  const unlock = async (): Promise<void> => {
    await request(encodePath(path), { method: 'POST', precondition: { exempt: 'operation' }, body: {} });
    props.onUnlocked();
  };
  return (
    <IfAllowed path={path}>
      <ConfirmButton
        label="Unlock"
        name={name}
        question={`Unlock ${name} at ${mountPath}?`}
        isDangerous={false}
        onConfirm={unlock}
      >
        The user can log in again. If someone else caused the failed logins, they can also try more passwords.
      </ConfirmButton>
    </IfAllowed>
  );
}

async function listLockedUsers(request: Requester, signal: AbortSignal): Promise<readonly LockedUser[]> {
  const { data } = await request('sys/locked-users', { signal });
  const mounts = asObjectArray(data['by_namespace']).flatMap((one) => asObjectArray(one['mount_accessors']));
  return mounts.flatMap((mount) =>
    asStringArray(mount['alias_identifiers']).map((name) => ({
      name,
      mountPath: asString(mount['mount_path']),
      mountAccessor: asString(mount['mount_accessor']),
    })),
  );
}

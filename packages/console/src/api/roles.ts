// Finds the database and PKI roles that the token may use.
import type { Capability } from './permissions.ts';
import { listKeys, listMountsByType } from './pki.ts';
import { encodePath, hasStatus } from './request.ts';
import type { Session } from './session.ts';

export interface Role {
  readonly mount: string;
  /** If the token may not list roles, this can be a pattern from its policies, such as `app-*`. */
  readonly name: string;
  /** The folder whose paths issue credentials, such as `creds`. */
  readonly action: string;
  /** False if only a policy names the role, so that it may not exist. */
  readonly isConfirmed: boolean;
}

export async function listDatabaseRoles(session: Session, signal: AbortSignal): Promise<readonly Role[]> {
  const lists = (await listMountsByType(session, 'database', signal)).flatMap((mount) => [
    listRoles(session, { mount, collection: 'roles', action: 'creds', capability: 'read' }, signal),
    listRoles(session, { mount, collection: 'static-roles', action: 'static-creds', capability: 'read' }, signal),
  ]);
  return (await Promise.all(lists)).flat();
}

export function listCertificateRoles(session: Session, mount: string, signal: AbortSignal): Promise<readonly Role[]> {
  return listRoles(session, { mount, collection: 'roles', action: 'issue', capability: 'update' }, signal);
}

interface RoleQuery extends Omit<Role, 'name' | 'isConfirmed'> {
  readonly collection: string;
  readonly capability: Capability;
}

async function listRoles(
  session: Session,
  { mount, collection, action, capability }: RoleQuery,
  signal: AbortSignal,
): Promise<readonly Role[]> {
  const { can, listGranted } = session.permissions;
  const granted = listGranted(`${mount}/${action}/`, capability).filter((name) => !name.endsWith('/'));
  const listed =
    granted.length > 0 && can(`${mount}/${collection}/`, 'list')
      ? await listKeys(session, encodePath(`${mount}/${collection}`), signal).then(
          (names) => names.filter((name) => can(`${mount}/${action}/${name}`, capability)),
          (error: unknown) => (hasStatus(error, 403) ? undefined : Promise.reject(error)),
        )
      : undefined;
  return (listed ?? granted).map((name) => ({ mount, name, action, isConfirmed: listed !== undefined }));
}

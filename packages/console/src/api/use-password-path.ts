import { asString } from './fields.ts';
import { listMounts } from './mounts.ts';
import { encodePath, type Requester } from './request.ts';
import { useSession } from './session.ts';
import { type QueryState, useQuery } from './use-query.ts';

/**
 * Finds the API path that changes the password with which the token logged in, if there is one. Only userpass has it.
 * A token does not name its method's type. If the token cannot see that mount, the mount is taken for userpass unless
 * its name suggests LDAP, and the server refuses the change if it is not.
 */
export function usePasswordPath(): QueryState<string | undefined> {
  const { self, request, tokenNamespace: namespace } = useSession();
  // The token of a password change has the path of that change.
  const [, path = '', mountPath = ''] =
    /^((auth\/.+)\/login\/[^/]+)(?:\/password)?$/.exec(asString(self['path'])) ?? [];
  const requestAtLogin: Requester = (apiPath, options) => request(apiPath, { ...options, namespace });
  const [query] = useQuery(`${namespace} ${path}`, async (signal) => {
    if (path === '') return undefined;
    const mounts = await listMounts(requestAtLogin, 'auth', signal).catch(() => []);
    const mount = mounts.find((one) => one.path === mountPath);
    const isUserpass = mount === undefined ? !mountPath.includes('ldap') : mount.type === 'userpass' && !mount.isPlugin;
    return isUserpass ? `${encodePath(path)}/password` : undefined;
  });
  return query;
}

import { asString } from '../../api/fields.ts';
import { lookUpOwnToken } from '../../api/login.ts';
import type { Mount } from '../../api/mounts.ts';
import { useSession } from '../../api/session.ts';

interface OwnLoginEffect {
  /** A sentence for the question, with a leading space, or an empty string. */
  readonly warning: string;
  /** Call it after the deletion. If that has ended the session, the login page then says why. */
  readonly onDeleted: () => Promise<void>;
  /** The same, after a save. */
  readonly onSaved: () => Promise<void>;
}

/** Tells whether deleting a mount, or an object of it, ends the session. `path` is the API path of what is deleted. */
export function useOwnLoginEffect(mount: Mount | undefined, path: string): OwnLoginEffect {
  const { self, credentials, namespace, tokenNamespace, end } = useSession();
  const isMethod = path === mount?.path && path.startsWith('auth/');
  // Other methods' users only add policies to a login.
  const isUser = mount?.type === 'userpass' && path.startsWith(`${mount.path}/users/`);
  const tokenPath = (isMethod || isUser) && namespace === tokenNamespace ? asString(self['path']) : '';
  const isOwn = isMethod
    ? tokenPath.startsWith(`${path}/`)
    : tokenPath.replace(/\/login\/([^/]+)$/, '/users/$1') === path;
  // A child token, such as that of `lockstep console`, has its creator's entity but does not name its login.
  const isChildOfLogin = tokenPath.startsWith('auth/token/create') && asString(self['entity_id']) !== '';
  const explainEnd = async (verb: string): Promise<void> => {
    if (!isOwn && !isChildOfLogin) return;
    // The change has succeeded, so a failed lookup is no error of it.
    const token = await lookUpOwnToken(credentials).catch(() => self);
    if (token === undefined) end(`Your session has ended, because you ${verb} ${path}.`);
  };
  const callbacks = { onDeleted: () => explainEnd('removed'), onSaved: () => explainEnd('changed') };
  if (isOwn) return { warning: ' Your own login depends on it, so your session ends.', ...callbacks };
  return {
    warning: isChildOfLogin ? " If your token's creator logged in with it, your session ends." : '',
    ...callbacks,
  };
}

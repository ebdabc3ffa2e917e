import { buildKvPolicyPath, listKvMounts } from './kv.ts';
import type { Session } from './session.ts';

const kvRoutePattern =
  /^(config$|(data|metadata|detailed-metadata|subkeys|delete|undelete|destroy|import|rollback|move|copy)(\/|$))/;

/**
 * Returns the API path that a pasted path stands for, as a policy names it. As in the CLI, a secret of KV version 2 may
 * omit `data/`, and a folder may omit `metadata/`.
 */
export async function resolveApiPath(session: Session, text: string): Promise<string> {
  const path = text.trim().replace(/^\/*(v1\/)?/, '');
  const mount = (await listKvMounts(session)).find((one) => one.isVersioned && path.startsWith(`${one.path}/`));
  if (mount === undefined) return path;
  const name = path.slice(mount.path.length + 1);
  return kvRoutePattern.test(name) ? path : buildKvPolicyPath(mount, path.endsWith('/') ? 'metadata' : 'data', name);
}

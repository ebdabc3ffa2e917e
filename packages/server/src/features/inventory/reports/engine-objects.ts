// Relates the requests that consume a secret, role or key to that object. Reading an object's settings does not consume it.
import type { ResolvedMount } from '../../../request/resolution.ts';
import type { JsonObject } from '@lockstep/contract/json';
import type { Scope } from '../../../request/scope.ts';
import type { ReportContext } from './context.ts';
import { findTarget, readAsServer } from '../../../request/nested-requests.ts';

interface ObjectType {
  /** The start of the path at which an object is written and deleted. Its name follows. */
  readonly folder: string;
  /** Matches the paths that consume an object, and captures its name. */
  readonly consumedAt: RegExp;
  readonly kind: 'secret' | 'engine-role' | 'key';
}

/** The objects of each secrets engine. A change to anything else is reported as not evaluated. */
// biome-ignore format: a table, one row for each type
const objectTypes: { readonly [engineKind: string]: readonly ObjectType[] } = {
  kv: [{ kind: 'secret', folder: 'data/', consumedAt: /^data\/(.+)$/s }],
  'kv-v1': [{ kind: 'secret', folder: '', consumedAt: /^(.+)$/s }],
  database: [
    { kind: 'engine-role', folder: 'roles/', consumedAt: /^creds\/([^/]+)$/ },
    { kind: 'engine-role', folder: 'static-roles/', consumedAt: /^static-creds\/([^/]+)$/ },
  ],
  aws: [
    { kind: 'engine-role', folder: 'roles/', consumedAt: /^(?:creds|sts)\/([^/]+)$/ },
    { kind: 'engine-role', folder: 'static-roles/', consumedAt: /^static-creds\/([^/]+)$/ },
  ],
  pki: [
    { kind: 'engine-role', folder: 'roles/', consumedAt: /^(?:issuer\/[^/]+\/)?(?:issue|sign)(?:-many|-verbatim)?\/([^/]+)$/ },
    { kind: 'engine-role', folder: 'cel/roles/', consumedAt: /^cel\/(?:issue|sign)\/([^/]+)$/ },
  ],
  ssh: [{ kind: 'engine-role', folder: 'roles/', consumedAt: /^(?:sign|issue|creds)\/([^/]+)$/ }],
  spiffe: [{ kind: 'engine-role', folder: 'role/', consumedAt: /^role\/([^/]+)\/mint\w+$/ }],
  totp: [{ kind: 'key', folder: 'keys/', consumedAt: /^code\/([^/]+)$/ }],
  transit: [{ kind: 'key', folder: 'keys/', consumedAt: /^(?:encrypt|decrypt|rewrap|sign|verify|hmac|derive-key|(?:datakey|export)\/[^/]+)\/([^/]+)/ }],
};

export function listObjectTypes({ engine }: Pick<ResolvedMount, 'engine'>): readonly ObjectType[] {
  return (engine.class === 'secret' && objectTypes[engine.kind]) || [];
}

/** Returns the API path of the object that a request consumes. Writing a secret does not consume it. */
export function findConsumedObject(mount: ResolvedMount | undefined, capability: string): string | undefined {
  if (mount === undefined) return undefined;
  for (const { kind, folder, consumedAt } of listObjectTypes(mount)) {
    const name = consumedAt.exec(mount.relativePath)?.[1];
    if (name !== undefined && (kind !== 'secret' || capability === 'read')) return mount.view.path + folder + name;
  }
  return undefined;
}

/** Returns the start of the API paths of the objects that a merged path may have consumed. */
export function findConsumedPrefix(mount: ResolvedMount | undefined, capability: string): string | undefined {
  if (mount === undefined) return undefined;
  if (listObjectTypes(mount)[0]?.kind !== 'secret') return mount.view.path;
  return capability === 'read' ? mount.view.path + mount.relativePath : undefined;
}

/** Runs the read route of a role, key or configuration. Never pass a path that the client has chosen freely. */
export async function readSettings(
  { runtime, call }: ReportContext,
  scope: Scope,
  path: string,
): Promise<JsonObject | undefined> {
  const target = findTarget(runtime, scope, 'read', path);
  return target && (await readAsServer(runtime, call, target));
}

/** Reports whether a mount serves ACME clients. They have no token, so their requests are not recorded. */
export async function hasAcmeClients(
  context: ReportContext,
  scope: Scope,
  { engine, view }: ResolvedMount,
): Promise<boolean> {
  return engine.kind === 'pki' && (await readSettings(context, scope, `${view.path}config/acme`))?.['enabled'] === true;
}

/** Lists the folders that contain a path, such as `a/` and `a/b/` for `a/b/c`. */
export function listFolders(path: string): readonly string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
}

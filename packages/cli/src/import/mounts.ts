import type { JsonObject } from '@lockstep/client/client';
import { moveIssuers, moveTransitKeys } from './keys.ts';
import { loginKinds, secretKinds } from './kinds.ts';
import { moveSecrets } from './kv-secrets.ts';
import { type Move, told } from './move.ts';
import { moveObjects } from './objects.ts';
import { textIn } from './side.ts';

export interface Mount {
  /** The mount path, with a trailing slash. Auth methods have the `auth/` prefix. */
  readonly path: string;
  readonly type: string;
  readonly about: JsonObject;
}

/** Mount types that are built into every server. */
const builtIn: ReadonlySet<string> = new Set(['system', 'identity', 'cubbyhole', 'token', 'ns_system', 'ns_identity']);

/** Configures the target to forward requests for the source's mounts. `only` restricts this to one mount. */
export async function forwardMounts(move: Move, only: string | undefined): Promise<void> {
  for (const { path } of await mountsThere(move, only)) {
    if (!move.isDryRun) await move.to.ask('POST', `sys/forwarding/mounts/${path.slice(0, -1)}`, {});
    move.report.count('forwarded mounts', 'moved');
  }
}

export async function mountsThere({ from, report }: Move, only: string | undefined): Promise<readonly Mount[]> {
  const wanted = only === undefined ? undefined : `${only.replace(/^\/+|\/+$/g, '')}/`;
  const there = [
    ...mountsIn(await from.ask('GET', 'sys/auth'), 'auth/'),
    ...mountsIn(await from.ask('GET', 'sys/mounts'), ''),
  ].filter(({ path, type }) => !builtIn.has(type) && (wanted === undefined || path === wanted));
  if (wanted !== undefined && there.length === 0) report.find(wanted, 'failed', 'the old Vault has no mount there');
  return there;
}

/** Imports secrets engines and auth methods with their contents. `only` restricts this to one mount. */
export async function moveMounts(move: Move, only: string | undefined): Promise<void> {
  const there = await mountsThere(move, only);
  const here = new Map(
    [
      ...mountsIn(await move.to.ask('GET', 'sys/auth'), 'auth/'),
      ...mountsIn(await move.to.ask('GET', 'sys/mounts'), ''),
    ].map((mount) => [mount.path, mount]),
  );
  for (const mount of there)
    await told(move.report, mount.path, async () => {
      if (await prepareMount(move, mount, here.get(mount.path))) await moveContent(move, mount);
    });
}

export function mountsIn(listed: JsonObject | undefined, prefix: string): readonly Mount[] {
  return Object.entries(listed ?? {}).flatMap(([path, about]) => {
    if (!path.endsWith('/') || typeof about !== 'object' || about === null) return [];
    const type = textIn(about as JsonObject, 'type');
    return [{ path: `${prefix}${path}`, type: type === 'generic' ? 'kv' : type, about: about as JsonObject }];
  });
}

/**
 * Creates the mount on the target if needed. Returns false if its type is unsupported or conflicts with an existing
 * mount.
 */
export async function prepareMount(
  { to, report, isDryRun }: Move,
  mount: Mount,
  here: Mount | undefined,
): Promise<boolean> {
  const { path, type, about } = mount;
  const isLogin = path.startsWith('auth/');
  const isKnown = isLogin
    ? kindOfLogin(type) in loginKinds
    : ['kv', 'transit', 'totp'].includes(type) || type in secretKinds;
  if (!isKnown) {
    report.find(path, 'cannot-move', `Lockstep has no engine "${type}": leave the mount forwarded`);
    return false;
  }
  if (here !== undefined) {
    if (here.type === type && versionOf(here) === versionOf(mount)) return true;
    report.find(path, 'differs', `there is another mount here, of type ${here.type}`);
    return false;
  }
  if (isDryRun) return true;
  const { default_lease_ttl, max_lease_ttl } = (about['config'] ?? {}) as JsonObject;
  await to.ask('POST', isLogin ? `sys/${path.slice(0, -1)}` : `sys/mounts/${path.slice(0, -1)}`, {
    type,
    description: about['description'] ?? '',
    config: { default_lease_ttl: default_lease_ttl ?? 0, max_lease_ttl: max_lease_ttl ?? 0 },
    ...(type === 'kv' ? { options: { version: versionOf(mount) } } : {}),
  });
  return true;
}

export function versionOf({ type, about }: Mount): string {
  return type === 'kv' ? textIn(about['options'] as JsonObject | null, 'version') || '1' : '';
}

export function kindOfLogin(type: string): string {
  return type === 'oidc' ? 'jwt' : type;
}

async function moveContent(move: Move, mount: Mount): Promise<void> {
  const { path, type } = mount;
  if (path.startsWith('auth/')) {
    for (const kind of loginKinds[kindOfLogin(type)] ?? [])
      await told(move.report, `${path}${kind.path}`, () => moveObjects(move, path, kind));
    return;
  }
  if (type === 'kv') return await moveSecrets(move, path, versionOf(mount) === '2');
  if (type === 'transit') return await moveTransitKeys(move, path);
  if (type === 'totp' || type === 'ssh')
    move.report.find(
      path,
      'cannot-move',
      'its keys can\'t be exported: create new ones here, or leave it forwarded',
    );
  if (type === 'pki') await told(move.report, `${path}issuers`, () => moveIssuers(move, path));
  for (const kind of secretKinds[type] ?? [])
    await told(move.report, `${path}${kind.path}`, () => moveObjects(move, path, kind));
}

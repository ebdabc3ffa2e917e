import { moveIssuers, moveTransitKey, moveTransitKeys } from './keys.ts';
import { loginKinds, type ObjectKind, secretKinds } from './kinds.ts';
import { moveMountSettings, moveOnlyVersion, moveVersions, plainSecrets } from './kv-secrets.ts';
import { kindOfLogin, type Mount, versionOf } from './mounts.ts';
import { type Move, namesAt } from './move.ts';
import { moveObject } from './objects.ts';
import type { Side } from './side.ts';

/** A secret, role, key or configuration that can be copied independently. */
export interface Thing {
  /** The path shown in the import report. */
  readonly path: string;
  readonly copy: (move: Move) => Promise<void>;
}

/**
 * Returns the resource changed by a write to a path in the mount, or undefined if nothing needs copying, as for
 * `decrypt/KEY`.
 */
export function changedBy(mount: Mount, written: string): Thing | undefined {
  if (mount.type === 'kv') return secretAt(mount, written);
  if (mount.type === 'pki' && /^issuer\/[^/]+\/revoke$|acme\/revoke-cert$/.test(written)) return issuersOf(mount);
  if (/^users\/[^/]+\/password$|^rotate-root\//.test(written)) return changedPassword(`${mount.path}${written}`);
  const kind = kindsOf(mount).find(({ path }) => `${written}/`.startsWith(`${path}/`));
  if (kind !== undefined) {
    const segments = kind.path.split('/').length + (kind.is === 'many' ? 1 : 0);
    const path = `${mount.path}${written.split('/', segments).join('/')}`;
    return { path, copy: (move) => moveObject(move, path, kind) };
  }
  const [first = '', name] = written.split('/');
  if (mount.type === 'transit' && ['keys', 'restore'].includes(first))
    return name === undefined
      ? { path: `${mount.path}keys`, copy: (move) => moveTransitKeys(move, mount.path) }
      : { path: `${mount.path}keys/${name}`, copy: (move) => moveTransitKey(move, mount.path, name) };
  if (mount.type === 'transit' && first === 'encrypt' && name !== undefined)
    return { path: `${mount.path}${written}`, copy: (move) => moveKeyIfNew(move, mount.path, name) };
  if (mount.type === 'pki' && /^(?:root|intermediate|issuers|config|revoke)/.test(first)) return issuersOf(mount);
  return undefined;
}

/** Returns a resource that covers a mount's issuers and their revocations. */
function issuersOf({ path }: Mount): Thing {
  return { path: `${path}issuers`, copy: (move) => moveIssuers(move, path) };
}

function changedPassword(path: string): Thing {
  const why = 'a password changed during the switch, and Vault does not return it: set it here, then switch again';
  return { path, copy: async ({ report }) => report.find(path, 'cannot-move', why) };
}

/** Imports a key that the destination lacks. An encrypt request may have created it implicitly. */
async function moveKeyIfNew(move: Move, mount: string, name: string): Promise<void> {
  if ((await move.to.ask('GET', `${mount}keys/${name}`)) === undefined) await moveTransitKey(move, mount, name);
}

function secretAt(mount: Mount, written: string): Thing {
  const at = mount.path;
  if (versionOf(mount) !== '2') return { path: `${at}${written}`, copy: (move) => moveOnlyVersion(move, at, written) };
  if (!written.includes('/')) return { path: at, copy: (move) => moveMountSettings(move, at) };
  const path = written.slice(written.indexOf('/') + 1);
  return { path: `${at}${path}`, copy: (move) => moveVersions(move, at, { path }) };
}

/** Yields the mount-relative paths of the secrets and roles on one server. */
export async function* pathsIn(side: Side, mount: Mount): AsyncGenerator<string> {
  if (mount.type === 'kv')
    for await (const { path } of plainSecrets(side, mount.path, versionOf(mount) === '2' ? 'metadata/' : ''))
      yield path;
  for (const kind of kindsOf(mount).filter(({ is, stays }) => is === 'many' && stays === undefined))
    for (const name of await namesAt(side, `${mount.path}${kind.path}`)) yield `${kind.path}/${name}`;
}

function kindsOf({ path, type }: Mount): readonly ObjectKind[] {
  return (path.startsWith('auth/') ? loginKinds[kindOfLogin(type)] : secretKinds[type]) ?? [];
}

// Finds the secrets and roles that the token may use, each with the command that delivers it.
import { words } from '@lockstep/contract/command-line';
import { formatCommand } from '../../api/command-line.ts';
import { buildKvPolicyPath, type KvMount, listKvMounts, listSecretFolder } from '../../api/kv.ts';
import { listMountsByType } from '../../api/pki.ts';
import { listCertificateRoles, listDatabaseRoles } from '../../api/roles.ts';
import type { Session } from '../../api/session.ts';
import { buildLink } from '../../router.ts';

export interface Item {
  /** The path as the CLI takes it. It ends with `*` if the token may not list the names. */
  readonly path: string;
  readonly href: string;
  readonly command: string;
  /** False if only a policy names the path, so that it may not exist. */
  readonly isConfirmed: boolean;
}

export interface ItemList {
  readonly title: string;
  /** The page that shows all items. */
  readonly href: string;
  readonly hint: string;
  readonly list: (session: Session, signal: AbortSignal) => Promise<readonly Item[]>;
}

export const visibleItemsMax = 5;
/** Limits on the requests that one page view sends. */
const foldersMax = 20;
const namesPerFolderMax = 200;
const pkiMountsMax = 20;

export const itemLists: readonly ItemList[] = [
  {
    title: 'My secrets',
    href: buildLink('secrets'),
    hint: 'Each line starts COMMAND with the fields of the secret as environment variables.',
    list: listSecrets,
  },
  {
    title: 'My database roles',
    href: buildLink('credentials'),
    hint: 'Each line starts COMMAND with an account in DB_USERNAME and DB_PASSWORD.',
    list: async (session, signal) =>
      (await listDatabaseRoles(session, signal)).map(({ mount, action, name, isConfirmed }) => {
        const path = `${mount}/${action}/${name}`;
        const command = buildRunCommand(session.namespace, `DB=${path}`);
        return { path, href: buildLink('credentials'), command, isConfirmed };
      }),
  },
  {
    title: 'My certificate roles',
    href: buildLink('certificates'),
    hint: 'Each line prints a new certificate and its key. To keep them in files and renew them, use lockstep agent.',
    list: listIssuePaths,
  },
];

const withPlaceholder = (path: string): string => path.replace(/\*$/, 'NAME');

function buildRunCommand(namespace: string, mapping: string): string {
  return formatCommand('run', namespace, words`--env ${withPlaceholder(mapping)} -- COMMAND`);
}

/** Lists the first readable secrets, breadth first. */
async function listSecrets(session: Session, signal: AbortSignal): Promise<readonly Item[]> {
  const { can, canBelow, listGranted } = session.permissions;
  const isReadable = ({ mount, name }: { readonly mount: KvMount; readonly name: string }): boolean =>
    (/(^|\/)$/.test(name) ? canBelow : can)(buildKvPolicyPath(mount, 'data', name), 'read');
  const folders = (await listKvMounts(session, signal)).map((mount) => ({ mount, name: '' })).filter(isReadable);
  const secrets: Item[] = [];
  const unlisted: Item[] = [];
  // The loop also visits the folders that it appends.
  for (const [at, { mount, name: folder }] of folders.entries()) {
    if (at >= foldersMax || secrets.length > visibleItemsMax) break;
    const options = { signal, limit: namesPerFolderMax };
    const { names, patterns, isListed } = await listSecretFolder(session, mount, folder, options);
    const toItem = (name: string, page = name): Item => {
      const path = `${mount.path}/${folder}${name}`;
      const href = buildLink('secrets', [mount.path, ...`${folder}${page}`.split('/')]);
      return { path, href, command: buildRunCommand(session.namespace, path), isConfirmed: isListed };
    };
    const readable = names.filter((name) => isReadable({ mount, name: folder + name }));
    folders.push(...readable.filter((name) => name.endsWith('/')).map((name) => ({ mount, name: folder + name })));
    secrets.push(...readable.filter((name) => !name.endsWith('/')).map((name) => toItem(name)));
    const granted = listGranted(buildKvPolicyPath(mount, 'data', folder), 'read');
    unlisted.push(...patterns.filter((pattern) => granted.includes(pattern)).map((pattern) => toItem(pattern, '')));
  }
  return [...secrets, ...unlisted];
}

async function listIssuePaths(session: Session, signal: AbortSignal): Promise<readonly Item[]> {
  const mounts = (await listMountsByType(session, 'pki', signal)).slice(0, pkiMountsMax);
  const roles = await Promise.all(mounts.map((mount) => listCertificateRoles(session, mount, signal)));
  return roles.flat().map(({ mount, action, name, isConfirmed }) => {
    const path = `${mount}/${action}/${name}`;
    const command = formatCommand('write', session.namespace, words`${withPlaceholder(path)} common_name=HOST`);
    return { path, href: buildLink('certificates', [mount]), command, isConfirmed };
  });
}

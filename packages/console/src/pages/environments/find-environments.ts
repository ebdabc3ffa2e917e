// Finds what to compare: sibling namespaces, mounts, folders or secrets with names such as `staging`.
import { asStringArray } from '../../api/fields.ts';
import { listKvMounts, listSecretFolder } from '../../api/kv.ts';
import { hasStatus } from '../../api/request.ts';
import type { Session } from '../../api/session.ts';

/** In the order of a release. */
const stages = [
  'local|dev|development',
  'sandbox|preview|test|testing|qa|uat',
  'stg|stage|staging|preprod',
  'prd|prod|production|live',
].map((words) => new RegExp(`(?<![a-z])(${words})(?![a-z])`, 'i'));
/** Limits on the requests that one page view sends. */
const foldersMax = 30;
const namesPerFolderMax = 200;
const namespaceGroupsMax = 5;

export const environmentsMax = 6;

interface EnvironmentSearch {
  readonly groups: readonly (readonly string[])[];
  /** True if a limit ended the search, so that there may be other groups. */
  readonly isTruncated: boolean;
  /** Sentences that name the mounts and namespaces that were not searched. */
  readonly omissions: readonly string[];
}

const unversionedOmission = 'KV version 1 mounts were not searched, because they cannot list keys without values.';

/** Returns groups of paths, from a breadth-first search of the first folders. */
export async function findEnvironments(
  session: Session,
  signal: AbortSignal,
): Promise<EnvironmentSearch & { readonly hasUnlisted: boolean }> {
  const visible = await listKvMounts(session, signal);
  const mounts = visible.filter(({ isVersioned }) => isVersioned);
  const namespaces = await findNamespaces(session, signal);
  const omissions = new Set(namespaces.omissions);
  if (mounts.length < visible.length) omissions.add(unversionedOmission);
  let { isTruncated } = namespaces;
  let hasUnlisted = false;
  const found = [...namespaces.groups, ...groupByStage(mounts.map(({ path }) => `${path}/`))];
  const folders = mounts.map((mount) => ({ mount, folder: '' }));
  for (const [at, { mount, folder }] of folders.entries()) {
    if (at === foldersMax) break;
    const { names, isListed } = await listSecretFolder(session, mount, folder, { signal, limit: namesPerFolderMax });
    hasUnlisted ||= !isListed;
    isTruncated ||= names.length >= namesPerFolderMax;
    const groups = groupByStage(names);
    found.push(...groups.map((group) => group.map((name) => `${mount.path}/${folder}${name}`)));
    const others = names.filter((name) => name.endsWith('/') && !groups.flat().includes(name));
    folders.push(...others.map((name) => ({ mount, folder: folder + name })));
  }
  return {
    groups: found,
    isTruncated: isTruncated || folders.length > foldersMax,
    hasUnlisted,
    omissions: [...omissions],
  };
}

/** Suggests each KV mount of a group's first namespace. */
async function findNamespaces(session: Session, signal: AbortSignal): Promise<EnvironmentSearch> {
  const children = await session.request('sys/internal/ui/namespaces', { signal }).then(
    ({ data }) => asStringArray(data['keys']),
    (error: unknown) => {
      if (hasStatus(error, 403)) return undefined;
      if (hasStatus(error, 404)) return [];
      throw error;
    },
  );
  if (children === undefined)
    return {
      groups: [],
      isTruncated: false,
      omissions: ['Child namespaces were not searched, because you may not list them.'],
    };
  const all = groupByStage(children);
  const omissions: string[] = [];
  const lists = all.slice(0, namespaceGroupsMax).map(async (group) => {
    const request: Session['request'] = (path, options) => session.request(`${group[0]}${path}`, options);
    // A locked namespace must not hide the other suggestions.
    const mounts = await listKvMounts({ ...session, request }, signal).catch(() => undefined);
    if (mounts === undefined) {
      omissions.push(`The namespaces ${group.join(', ')} were not searched, because ${group[0]} could not be read.`);
      return [];
    }
    if (mounts.some(({ isVersioned }) => !isVersioned)) omissions.push(unversionedOmission);
    return mounts.filter(({ isVersioned }) => isVersioned).map(({ path }) => group.map((name) => `${name}${path}/`));
  });
  return { groups: (await Promise.all(lists)).flat(), isTruncated: all.length > namespaceGroupsMax, omissions };
}

/** Groups the names that differ only in their stage, such as `kv-staging/` and `kv-prod/`. */
function groupByStage(names: readonly string[]): readonly (readonly string[])[] {
  const groups = new Map<string, string[]>();
  for (const stage of stages)
    for (const name of names.filter((one) => stage.test(one))) {
      const key = name.replace(stage, '*');
      groups.set(key, [...(groups.get(key) ?? []), name]);
    }
  return [...groups.values()].filter((group) => group.length > 1);
}

export function isComparable(paths: readonly string[]): boolean {
  return paths.length >= 2 && paths.length <= environmentsMax;
}

/** Names a group by the segments that its paths share, such as `secret/shop/*`. */
export function labelGroup([first = '', second = '']: readonly string[]): string {
  const others = second.split('/');
  const maskStage = (name: string): string => stages.reduce((text, stage) => text.replace(stage, '*'), name);
  return first
    .split('/')
    .map((name, at) => (name === others[at] ? name : maskStage(name)))
    .join('/');
}

/** Returns each path without the segments that all paths start or end with. */
export function labelEnvironments(paths: readonly string[]): readonly string[] {
  let lists = paths.map((path) => path.split('/').filter((segment) => segment !== ''));
  const isShared = (at: number): boolean => lists.every((list) => list.length > 1 && list.at(at) === lists[0]?.at(at));
  while (lists.length > 1 && isShared(0)) lists = lists.map((list) => list.slice(1));
  while (lists.length > 1 && isShared(-1)) lists = lists.map((list) => list.slice(0, -1));
  return lists.map((list) => list.join('/'));
}

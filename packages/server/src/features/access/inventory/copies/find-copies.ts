// Finds the fields that contain a value of given KV secrets, the *sources*. It searches the newest version of each secret
// in a source's top folder, such as `secret/shop/`, which is the team's. It compares on request, and stores nothing.
//
// Invariants:
// - The result depends on no value that the client may not read (`client-reader.ts`), and contains no value.
// - The result has a gap whenever a copy may be missing from it.
// - The time is linear in the size of the sources and of their folders. The event loop runs throughout.
import type { Call } from '@lockstep/contract/engine';
import { renewWorkBudget, yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import type { CopySearchGap, ValueCopy } from '@lockstep/reports/access-reports';
import { getScanState } from '../../../../background/credential-scans.ts';
import { createClientDisconnectedError } from '../../../../offload/client-disconnected.ts';
import { type PathSpellings, resolveKvPath } from '../../../../request/routing/kv-path.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import type { Scope } from '../../../../request/scope.ts';
import { ClientReader, type ReadVersion } from './client-reader.ts';
import { ValueIndex } from './value-index.ts';

/** Maximum copies in a result. The secret of each has lines in the audit log. */
const copiesMax = 1_000;
/** Number of reads whose audit lines are formatted without yielding, and written together. */
const auditsPerWrite = 64;
/** The part of a request's remaining time for the search, so that a large folder cannot fail the request. */
const deadlineFraction = 0.5;

export interface CopySource {
  readonly scope: Scope;
  /** With or without `data/`. A path that names no KV secret is ignored. */
  readonly path: string;
  /**
   * The versions whose values are searched for: the newest, all retained ones, or the retained ones in a range. The
   * sources' own fields are then no copies. `replacedSinceMs` instead selects the values that a write has replaced or
   * removed since that time, and also finds them in the source.
   */
  readonly versions:
    | 'current'
    | 'all'
    | { readonly from: number; readonly to: number }
    | { readonly replacedSinceMs: number };
}

export interface CopySearchResult {
  /** Each field once, even if it contains several values. `apiPath` has `data/`. */
  readonly copies: readonly (ValueCopy & { readonly scope: Scope; readonly apiPath: string })[];
  /** The top folders of the sources. */
  readonly folders: readonly string[];
  /** Empty if the search was complete. */
  readonly gaps: readonly CopySearchGap[];
}

interface LocatedSource extends CopySource, PathSpellings {
  readonly secret: NonNullable<PathSpellings['secret']>;
}

/** A top folder, with its sources. */
interface Folder extends Pick<LocatedSource['secret'], 'mount' | 'catalog'> {
  readonly scope: Scope;
  /** Without a slash. The secret of this name belongs to the folder. */
  readonly name: string;
  /** The start of an API path, which a secret's name follows. */
  readonly dataPrefix: string;
  readonly sources: LocatedSource[];
}

interface Origin {
  readonly source: ValueCopy['source'];
  readonly audit: ReadVersion['audit'];
}

interface Search {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly reader: ClientReader;
  readonly copies: CopySearchResult['copies'][number][];
  readonly gaps: Set<CopySearchGap>;
  /** Writes the audit lines of each version that the result names. */
  readonly audits: Set<ReadVersion['audit']>;
  /** Lets the event loop run. Returns false, and adds a gap, once the search must end. */
  readonly proceed: () => Promise<boolean>;
}

/**
 * Finds the copies that the client of `call` may read. Each secret that the result names is audited as a read by that
 * client. No use is recorded, because the client receives no value, and must not count as an outdated reader later.
 *
 * @throws {LockstepError} If the client has disconnected, or no audit device takes a line.
 */
export function findCopies(runtime: Runtime, call: Call, sources: readonly CopySource[]): Promise<CopySearchResult> {
  return runtime.withoutTracking(async () => {
    const search = startSearch(runtime, call);
    const folders = await groupByFolder(search, sources);
    for (const folder of folders) await searchFolder(search, folder);
    const audits = [...search.audits];
    for (let at = 0; at < audits.length; at += auditsPerWrite)
      await Promise.all(audits.slice(at, at + auditsPerWrite).map((audit) => audit()));
    return {
      copies: search.copies,
      folders: folders.map(({ mount, name }) => `${mount.path}${name}/`),
      gaps: [...search.gaps],
    };
  });
}

function startSearch(runtime: Runtime, call: Call): Search {
  const gaps = new Set<CopySearchGap>();
  const pacer = { yieldedAtMs: performance.now() };
  const endMs = pacer.yieldedAtMs + deadlineFraction * (call.deadline - pacer.yieldedAtMs);
  const proceed = async (): Promise<boolean> => {
    if (call.signal.aborted) throw createClientDisconnectedError();
    renewWorkBudget();
    await yieldIfTimeSliceElapsed(pacer);
    if (pacer.yieldedAtMs <= endMs) return true;
    gaps.add('limit');
    return false;
  };
  return { runtime, call, reader: new ClientReader(runtime, call), copies: [], gaps, audits: new Set(), proceed };
}

async function groupByFolder({ runtime, proceed }: Search, sources: readonly CopySource[]): Promise<readonly Folder[]> {
  const folders = new Map<string, Folder>();
  for (const source of sources) {
    if (!(await proceed())) break;
    const { scope, path } = source;
    const { apiPath, shortPath, secret } = resolveKvPath(runtime, scope, path);
    if (secret === undefined || secret.name === '' || secret.name.endsWith('/')) continue;
    const { mount, catalog } = secret;
    const [name = ''] = secret.name.split('/', 1);
    const dataPrefix = apiPath.slice(0, -secret.name.length);
    const key = `${mount.id} ${name}`;
    const folder = folders.get(key) ?? { scope, mount, catalog, name, dataPrefix, sources: [] };
    folder.sources.push({ ...source, apiPath, shortPath, secret });
    folders.set(key, folder);
  }
  return [...folders.values()];
}

async function searchFolder(search: Search, folder: Folder): Promise<void> {
  const { runtime, reader, copies, gaps, audits, proceed } = search;
  const { scope, mount, dataPrefix } = folder;
  const index = new ValueIndex<Origin>(proceed);
  for (const source of folder.sources) if (await proceed()) await addSource(search, index, source);
  if (index.isFull) gaps.add('limit');
  if (index.isEmpty) return;

  // Otherwise the gap would reveal whether the folder has secrets whose names the client may not see.
  const listPrefix = dataPrefix === mount.path ? mount.path : `${mount.path}metadata/`;
  if (!reader.mayList(scope, `${listPrefix}${folder.name}/`)) gaps.add('unreadable-secrets');

  const skipped = new Set(folder.sources.filter((one) => !isForReplaced(one.versions)).map((one) => one.secret.name));
  for await (const name of iterateNames(search, folder)) {
    if (!(await proceed())) return;
    if (skipped.has(name)) continue;
    const apiPath = dataPrefix + name;
    const read = await reader.read(scope, apiPath);
    if (read.kind === 'denied') gaps.add('unreadable-secrets');
    if (read.kind === 'over-quota') gaps.add('quota');
    if (read.kind !== 'read') continue;
    for (const [field, value] of Object.entries(read.fields)) {
      const origin = await index.find(value);
      if (origin === undefined) continue;
      if (copies.length === copiesMax) return void gaps.add('limit');
      const { shortPath: path } = resolveKvPath(runtime, scope, apiPath);
      copies.push({ scope, apiPath, path, field, source: origin.source });
      audits.add(origin.audit).add(read.audit);
    }
  }
}

async function* iterateNames({ runtime, call }: Search, { mount, catalog, name }: Folder): AsyncGenerator<string> {
  const state = getScanState(runtime, mount.id);
  if (catalog.findSummary(state, name, call.now) !== undefined) yield name;
  for await (const page of catalog.iterateNames(state, `${name}/`)) yield* page;
}

/** Adds the selected values of a source, from the newest version to the oldest. */
async function addSource(search: Search, index: ValueIndex<Origin>, source: LocatedSource): Promise<void> {
  const { reader, gaps, proceed } = search;
  const { scope, apiPath, shortPath, versions } = source;
  const latest = await reader.read(scope, apiPath);
  if (latest.kind === 'denied') return void gaps.add('unreadable-source');
  if (latest.kind === 'over-quota') return void gaps.add('quota');

  const current = latest.kind === 'read' ? latest : undefined;
  const replacement = isForReplaced(versions) ? await index.listValues(current?.fields ?? {}) : undefined;
  for (const version of selectVersions(search, source)) {
    if (index.isFull || !(await proceed())) return;
    const read = version === 0 || version === current?.version ? latest : await reader.read(scope, apiPath, version);
    if (read.kind !== 'read') {
      gaps.add(sourceGaps[read.kind]);
      continue;
    }
    const describe = (field: string): Origin => ({
      source: { path: shortPath, field, version: read.version },
      audit: read.audit,
    });
    await index.add(read.fields, describe, replacement);
  }
}

const sourceGaps = { denied: 'unreadable-source', 'over-quota': 'quota', missing: 'missing-version' } as const;

/** Returns the numbers of a source's selected versions, newest first. 0 stands for the newest. */
function selectVersions({ runtime, call }: Search, { scope, apiPath, secret, versions }: LocatedSource): number[] {
  const catalog = resolveMount(runtime, scope, 'read', apiPath)?.engine.inventory?.versions;
  const retained = catalog?.listVersions(getScanState(runtime, secret.mount.id), secret.name, call.now) ?? [];
  if (isForReplaced(versions))
    return retained
      .filter((_, at) => (retained[at + 1]?.writtenMs ?? -1) >= versions.replacedSinceMs)
      .map(({ version }) => version)
      .reverse();
  if (versions === 'current' || retained.length === 0) return [0];
  const selected = retained
    .map(({ version }) => version)
    .filter((version) => versions === 'all' || (version >= versions.from && version <= versions.to));
  // The read of a pruned version fails, which adds the gap.
  const oldest = versions === 'all' ? 1 : Math.max(1, versions.from);
  return [...selected.reverse(), ...(selected.includes(oldest) ? [] : [oldest])];
}

function isForReplaced(versions: CopySource['versions']): versions is { readonly replacedSinceMs: number } {
  return typeof versions === 'object' && 'replacedSinceMs' in versions;
}

// Searches the secrets below a folder. The result has only what the caller could learn by listing each folder and
// reading each secret's metadata, and says what was left out.
import type { Call, Reply } from '@lockstep/contract/engine';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { metadataPrefix } from './keys.ts';
import { secretPathLengthMax } from './limits.ts';
import { getKeyAfter, type ListRequest, listReadBatchSizeMax } from './list-secrets.ts';
import { readSecretSettings } from './records.ts';
import { requireFolderPath } from './secret-path.ts';

/** Maximum matches, and maximum unlisted folders, in a response. */
const resultsPerSearchMax = 1_000;
/** Maximum secrets that one request examines, which bounds its duration. */
const secretsScannedPerSearchMax = 10_000;

export const searchField: FieldSpec<string> = textField({
  description: 'Find the secrets in all listable subfolders whose path or readable custom metadata contains this',
  default: '',
  max: secretPathLengthMax,
});

/**
 * Returns the secrets whose path or custom metadata contains `search`, ignoring case. Names are relative to the
 * request's folder. A warning reports each omission, so only a complete search without a match gets status 404.
 */
export async function searchSecrets(call: Call, request: ListRequest & { readonly search: string }): Promise<Reply> {
  const root = requireFolderPath(request.path);
  const needle = request.search.toLowerCase();
  const limit = Math.min(request.limit || Infinity, resultsPerSearchMax);
  const matches = new Map<string, JsonObject>();
  const unlisted: string[] = [];
  let scanned = 0;
  let withoutMetadata = 0;
  let last = '';
  let isTruncated = false;
  for await (const name of scanListableNames(call, root, request.after)) {
    isTruncated =
      matches.size >= limit || unlisted.length >= resultsPerSearchMax || scanned >= secretsScannedPerSearchMax;
    if (isTruncated) break;
    last = name;
    if (name.endsWith('/')) {
      unlisted.push(name);
      continue;
    }
    scanned += 1;
    const path = root + name;
    const isReadable = allows(call, `metadata/${path}`, 'read');
    if (!isReadable) withoutMetadata += 1;
    if (path.toLowerCase().includes(needle)) {
      matches.set(name, {});
      continue;
    }
    const entries = isReadable ? readSecretSettings(call.state, path).customMetadata : [];
    const entry = entries.find(({ key, value }) => `${key} ${value}`.toLowerCase().includes(needle));
    if (entry !== undefined) matches.set(name, { custom_metadata: Object.fromEntries([[entry.key, entry.value]]) });
  }
  const data = {
    keys: [...matches.keys()],
    key_info: Object.fromEntries(matches),
    searched: scanned,
    searched_by_name_only: withoutMetadata,
    unlisted_folders: unlisted,
    ...(isTruncated ? { next_after: last } : {}),
  };
  const warnings = [
    ...(unlisted.length > 0
      ? [`folders that were not searched, because you may not list them: ${unlisted.length}`]
      : []),
    ...(withoutMetadata > 0
      ? [`secrets that were searched only by name, because you may not read their metadata: ${withoutMetadata}`]
      : []),
    ...(isTruncated ? [`the search is incomplete; continue with after=${last}`] : []),
  ];
  return warnings.length === 0 ? { data } : { data, warnings };
}

/** Yields the secrets below `root` in byte order. A folder that the caller may not list stands for its contents. */
async function* scanListableNames(call: Call, root: string, after: string): AsyncGenerator<string> {
  const prefix = metadataPrefix + root;
  // The caller may list this folder and its ancestors. Names are sorted, so no earlier folder is needed again.
  let listable = '';
  const findUnlistedFolder = (name: string): string | undefined => {
    for (let end = name.indexOf('/') + 1; end > 0; end = name.indexOf('/', end) + 1) {
      const folder = name.slice(0, end);
      if (listable.startsWith(folder)) continue;
      if (!allows(call, `metadata/${root}${folder}`, 'list')) return folder;
      listable = folder;
    }
    return undefined;
  };
  // A cursor inside an unlisted folder skips all of it. Otherwise the response would reveal which names follow.
  let from = after === '' ? prefix : getKeyAfter(prefix, findUnlistedFolder(after) ?? after);
  const pacer = { yieldedAtMs: performance.now() };
  for (;;) {
    const keys = await call.state.keys({ prefix, from, limit: listReadBatchSizeMax });
    let skipped: string | undefined;
    for (const key of keys) {
      await yieldIfTimeSliceElapsed(pacer);
      const name = key.slice(prefix.length);
      if (skipped !== undefined && name.startsWith(skipped)) continue;
      skipped = findUnlistedFolder(name);
      from = getKeyAfter(prefix, skipped ?? name);
      yield skipped ?? name;
    }
    if (keys.length < listReadBatchSizeMax) return;
  }
}

function allows({ caller, mount }: Call, path: string, capability: 'read' | 'list'): boolean {
  return caller?.mayAlso?.(capability, mount.path + path) === true;
}

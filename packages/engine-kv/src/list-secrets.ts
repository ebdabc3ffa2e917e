import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { createPageLimitField } from '@lockstep/contract/list-page';
import { chargeWorkBudget } from '@lockstep/contract/work-budget';
import { metadataPrefix } from './keys.ts';
import { listReadBatchSize, secretPathLengthMax } from './limits.ts';
import { readMetadata, readSecretSettings } from './records.ts';
import { formatSecretMetadata, createNotFoundError } from './replies.ts';
import { pathField, requireFolderPath } from './secret-path.ts';

/** Maximum keys in a list response. Longer lists must be paginated, because a truncated list would look complete. */
export const listKeysMax = 20_000;
/** Maximum total size of the names in a scan response, so that it fits in one gRPC message. */
export const recursiveListResponseBytesMax: number = 3 * 1024 * 1024;
/** Number of storage keys per range read in a large folder without subfolders. Other requests run between reads. */
export const listReadBatchSizeMax = 1_000;
/** Maximum keys in a detailed list response. Each has up to several kilobytes of metadata. */
export const detailedListKeysMax = 2_000;

export const listSecretsFields = {
  path: pathField,
  after: textField({ description: 'Start after this name', default: '', max: secretPathLengthMax }),
  limit: createPageLimitField(listKeysMax),
};

export interface ListRequest {
  readonly path: string;
  readonly after: string;
  readonly limit: number;
}

/**
 * Lists the secrets and folders directly under a path, in byte order. Folder names end in a slash. Soft-deleted secrets
 * are included.
 *
 * @throws {LockstepError} `not-found` if the list is empty, as in Vault; `failed-precondition` if an unpaginated list
 * exceeds `max`.
 */
export async function listSecrets(
  call: Call,
  request: ListRequest,
  max: number = listKeysMax,
): Promise<readonly string[]> {
  const prefix = `${metadataPrefix}${requireFolderPath(request.path)}`;
  const wanted = request.limit > 0 ? request.limit : max + 1;
  const names: string[] = [];
  let from = request.after === '' ? prefix : getKeyAfter(prefix, request.after);
  let limit = listReadBatchSize;
  while (names.length < wanted) {
    const page = await call.state.keys({ prefix, from, limit });
    const countBefore = names.length;
    for (const key of page) {
      const name = getChildName(key.slice(prefix.length));
      if (names.at(-1) !== name) names.push(name);
    }
    if (page.length < limit) break;
    // A large read is wasted on the contents of a folder, so it follows only a read that had a name for every key.
    const isFlat = names.length - countBefore === page.length;
    limit = isFlat ? Math.min(listReadBatchSizeMax, wanted - names.length) : listReadBatchSize;
    from = getKeyAfter(prefix, names.at(-1) ?? '');
  }
  if (request.limit === 0 && names.length > max) {
    throw new LockstepError(
      'failed-precondition',
      `there are more than ${max} keys here; list them in pages with after and limit`,
    );
  }
  if (names.length === 0) throw createNotFoundError();
  return names.slice(0, wanted);
}

/**
 * Recursively lists the secrets under a path, as relative paths in byte order. An empty result is not an error, as in
 * OpenBao. Names can be as long as full paths, so their total size is limited as well as their number.
 */
export async function listSecretsRecursively(
  call: Call,
  request: ListRequest,
  max: number = listKeysMax,
): Promise<readonly string[]> {
  const prefix = `${metadataPrefix}${requireFolderPath(request.path)}`;
  const wanted = request.limit > 0 ? request.limit : max + 1;
  const names: string[] = [];
  let bytes = 0;
  let from = request.after === '' ? prefix : `${prefix}${request.after}\0`;
  while (names.length < wanted) {
    const page = await call.state.keys({ prefix, from, limit: Math.min(listReadBatchSize, wanted - names.length) });
    for (const key of page) {
      const name = key.slice(prefix.length);
      bytes += Buffer.byteLength(name);
      names.push(name);
    }
    if (bytes > recursiveListResponseBytesMax)
      throw createScanLimitError(`${recursiveListResponseBytesMax} bytes of names`);
    const last = page.at(-1);
    if (last === undefined) break;
    from = `${last}\0`;
  }
  if (request.limit === 0 && names.length > max) throw createScanLimitError(`${max} keys`);
  return names;
}

function createScanLimitError(max: string): LockstepError {
  return new LockstepError(
    'failed-precondition',
    `there are more than ${max} below this path; scan them in pages with after and a smaller limit`,
  );
}

/** Runs a list or scan and adds each secret's metadata as `key_info`. Folders get an empty object. */
export async function listWithMetadata(
  call: Call,
  request: ListRequest,
  find: typeof listSecrets,
): Promise<JsonObject> {
  if (request.limit > detailedListKeysMax) throw fieldError('limit', `must be at most ${detailedListKeysMax} here`);
  const names = await find(call, request, detailedListKeysMax);
  if (names.length === 0) return {};
  const folder = requireFolderPath(request.path);
  const describeSecret = (name: string): JsonObject => {
    const metadata = readMetadata(call.state, `${folder}${name}`);
    const reply =
      metadata === undefined ? {} : formatSecretMetadata(metadata, readSecretSettings(call.state, `${folder}${name}`));
    chargeWorkBudget('listing metadata (set a lower limit)', 25 * JSON.stringify(reply).length);
    return reply;
  };
  return { keys: names, key_info: Object.fromEntries(names.map((name) => [name, describeSecret(name)])) };
}

function getChildName(rest: string): string {
  const slash = rest.indexOf('/');
  return slash < 0 ? rest : rest.slice(0, slash + 1);
}

/**
 * Returns the first storage key that can follow `name`. For a folder, this skips its contents, because "0" follows "/"
 * in ASCII.
 */
export function getKeyAfter(prefix: string, name: string): string {
  return name.endsWith('/') ? `${prefix}${name.slice(0, -1)}0` : `${prefix}${name}\0`;
}

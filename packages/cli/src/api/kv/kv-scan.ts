import { getStringArrayField } from '@lockstep/contract/json';
import { type ApiClient, listIfAny } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';

/**
 * Lists the secrets below a folder recursively. Most policies grant `list` but not `scan`, so a denied scan is replaced
 * with one list of each folder.
 */
export async function scanSecrets(api: ApiClient, path: string): Promise<NodeResponse> {
  try {
    return await api.call('scan', path);
  } catch (error) {
    if (!(error instanceof CliError) || error.subcode !== 'policy') throw error;
  }
  const response = await api.call('list', path);
  if (response.wrapInfo !== undefined)
    throw createLocalError('a wrapped recursive list needs the scan capability', 'Remove --wrap-ttl.');
  const keys = await expandFolders(api, path.replace(/\/*$/, '/'), response);
  return { ...response, data: { keys } };
}

/** `folder` ends with a slash. `listing` is undefined if the folder has become empty. */
async function expandFolders(api: ApiClient, folder: string, listing: NodeResponse | undefined): Promise<string[]> {
  const names: string[] = [];
  for (const key of getStringArrayField(listing?.data ?? {}, 'keys')) {
    const inner = key.endsWith('/')
      ? await expandFolders(api, folder + key, await listSubfolder(api, folder + key))
      : [''];
    for (const name of inner) names.push(key + name);
  }
  return names;
}

/** A denied subfolder must not hide the others. */
async function listSubfolder(api: ApiClient, folder: string): Promise<NodeResponse | undefined> {
  try {
    return await listIfAny(api, folder);
  } catch (error) {
    if (!(error instanceof CliError) || error.subcode !== 'policy') throw error;
    api.warn(`the list omits ${formatPrintable(folder)}, which your policies do not let you list`);
    return undefined;
  }
}

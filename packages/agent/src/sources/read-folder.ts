import type { Client, JsonObject, Outcome } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { secretsBytesMax } from '../workload/limits.ts';
import { readSecret, refuse, type SecretLocation, type SecretResponse } from './read-secret.ts';

/**
 * Maximum secrets and subfolders below all folders of a workload.
 * Each costs a request, and an audit line, at every refresh.
 */
const folderEntriesMax = 500;

type Requester = Pick<Client, 'request'>;
type ReadOptions = Parameters<typeof readSecret>[2] & { readonly folderCount?: number | undefined };

/**
 * Reads all secrets below a folder of a KV mount, except the deleted ones. It never returns only some of them.
 *
 * @returns A field for each secret, in the order of their names. A name is relative to the folder, such as `eu/acme`.
 * @throws {RequestError} If the folder does not exist, is too large, or has a secret that cannot be read.
 */
export async function readFolder(
  client: Requester,
  folder: SecretLocation,
  options: ReadOptions,
): Promise<SecretResponse> {
  const { path, apiPath, listPath, engine } = folder;
  if (listPath === undefined) throw refuse('only a path in a KV mount can end with a slash');
  const secrets = new Map<string, JsonObject>();
  let bytes = 0;
  const names = await listSecrets(client, listPath, options);
  for (const name of names) {
    try {
      const { fields } = await readSecret(client, { path: path + name, apiPath: apiPath + name, engine }, options);
      secrets.set(name, fields);
      bytes += Buffer.byteLength(JSON.stringify(fields));
    } catch (error) {
      // KV version 2 also lists a secret whose latest version is deleted.
      if (!(error instanceof RequestError && isNotFound(error.outcome))) throw error;
    }
    if (bytes > secretsBytesMax) throw refuse(`the folder's secrets have more than ${secretsBytesMax} bytes`);
  }
  // A disabled mount also responds with "not found". The second listing then fails.
  if (secrets.size < names.length || names.length === 0) await listSecrets(client, listPath, options);
  return { fields: Object.fromEntries(secrets), lease: undefined, rotationDelayMs: undefined };
}

async function listSecrets(
  client: Requester,
  listPath: string,
  { signal, folderCount = 1 }: ReadOptions,
): Promise<readonly string[]> {
  const entriesMax = Math.floor(folderEntriesMax / folderCount);
  const reason =
    folderCount === 1
      ? ''
      : `; the workload's ${folderCount} folders get equal parts of ${folderEntriesMax}, so use fewer`;
  const entries = [''];
  // The loop also visits the subfolders that it appends.
  for (const entry of entries) {
    if (entry !== '' && !entry.endsWith('/')) continue;
    const outcome = await client.request('list', listPath + entry, {}, { signal });
    if (isNotFound(outcome) && entry !== '') continue;
    if (isNotFound(outcome)) throw refuse(`"${listPath}" has no secrets`);
    if (outcome.kind === 'refused' && outcome.subcode === 'policy') {
      const message = `the token needs the "list" capability on "${listPath + entry}"; ${outcome.message}`;
      throw new RequestError({ ...outcome, message });
    }
    if (outcome.kind !== 'applied') throw new RequestError(outcome);
    const keys = Array.isArray(outcome.data['keys']) ? outcome.data['keys'] : [];
    if (entries.length - 1 + keys.length > entriesMax)
      throw refuse(`the folder has more than ${entriesMax} secrets and subfolders${reason}`);
    entries.push(...keys.map((key) => `${entry}${key}`));
  }
  return entries.filter((entry) => entry !== '' && !entry.endsWith('/')).sort();
}

const isNotFound = (outcome: Outcome): boolean => outcome.kind === 'refused' && outcome.code === 'not-found';

// Describes the secrets of a KV mount of either version to the server's reports, without their data.
import { listPage } from '@lockstep/contract/list-page';
import type { ReadableState } from '@lockstep/contract/state';
import type { Author } from './facts.generated.ts';
import { metadataPrefix } from './keys.ts';
import { listReadBatchSize } from './limits.ts';
import { isDeletedOrDestroyed, readMetadata } from './records.ts';

/** Times are in milliseconds since the Unix epoch. */
export interface SecretSummary {
  /** Creation time. Each write resets it on an unversioned mount. */
  readonly createdMs: number;
  /** The current version: 0 if the secret has only metadata, and always 1 on an unversioned mount. */
  readonly version: number;
  /** When the current version was written, or 0. With `version`, it identifies a revision, even of a recreated secret. */
  readonly writtenMs: number;
  /** Who wrote the current version, if that was recorded. */
  readonly author: Author | undefined;
  /** False if the current version is missing, deleted or destroyed. */
  readonly isReadable: boolean;
}

/** Returns the summary of the secret `name`, which is relative to the mount, or undefined if it does not exist. */
export function findSecretSummary(state: ReadableState, name: string, nowMs: number): SecretSummary | undefined {
  const metadata = readMetadata(state, name);
  if (metadata === undefined) return undefined;
  const current = metadata.versions.at(-1);
  return {
    createdMs: metadata.createdMs,
    version: metadata.currentVersion,
    writtenMs: current?.createdMs ?? 0,
    author: current?.author,
    isReadable: current !== undefined && !isDeletedOrDestroyed(current, nowMs),
  };
}

/** Yields pages of the secret names that start with `prefix`, in byte order. The event loop runs between pages. */
export async function* iterateSecretNames(state: ReadableState, prefix = ''): AsyncGenerator<readonly string[]> {
  const limit = listReadBatchSize;
  let page: readonly string[] = [];
  do {
    page = await listPage(state, metadataPrefix + prefix, { after: page.at(-1) ?? '', limit }, limit);
    yield page.map((rest) => prefix + rest);
  } while (page.length === limit);
}

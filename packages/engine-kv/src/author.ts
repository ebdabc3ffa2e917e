// The author of a version records the operation that wrote it. Only this engine tells a rollback from an update.
import { nameAuthor } from '@lockstep/contract/author';
import type { Call } from '@lockstep/contract/engine';
import type { Author, SecretVersion } from './facts.generated.ts';

export type WriteOperation = 'update' | 'patch' | 'rollback';

/** The first fact version with the operation `rollback`. */
export const rollbackFactVersion = 15;

export function describeAuthor({ caller, factVersion }: Call, operation: WriteOperation): Author | undefined {
  const isKnown = operation !== 'rollback' || factVersion >= rollbackFactVersion;
  return caller && { ...nameAuthor(caller, factVersion), operation: isKnown ? operation : 'update' };
}

export function isRollbackVersion({ author }: SecretVersion): boolean {
  return author?.operation === 'rollback';
}

/** Returns a version's author with the capability of the write as its operation, as Vault's clients expect. */
export function getReportedAuthor(version: SecretVersion): Author | undefined {
  const { author } = version;
  return author !== undefined && isRollbackVersion(version) ? { ...author, operation: 'update' } : author;
}

import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { secretPathLengthMax } from './limits.ts';

/**
 * The secret path parameter. Handlers validate it themselves, because a list also accepts a folder or an empty path.
 */
export const pathField = textField({
  description: 'Path of the secret',
  default: '',
  max: secretPathLengthMax,
});

/**
 * Returns `path` if it is canonical, so that each secret has exactly one path. Otherwise throws `invalid-input`. Paths
 * are case-sensitive.
 */
export function requireSecretPath(path: string, field = 'path'): string {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `${field} ${rule}`);
  };
  if (path === '') refuse('must not be empty');
  if (path.length > secretPathLengthMax) refuse(`must be at most ${secretPathLengthMax} characters long`);
  const segments = path.split('/');
  if (segments.includes('')) refuse('must not have empty segments');
  if (segments.includes('.') || segments.includes('..')) refuse('must not have dot segments');
  if (/[^ -~\u0080-\uffff]/.test(path)) refuse('must not contain control characters');
  if (!path.isWellFormed() || path.normalize('NFC') !== path) refuse('must be Unicode in its composed form (NFC)');
  return path;
}

/** Validates a folder path and returns it with a trailing slash. The root is the empty string. */
export function requireFolderPath(path: string, field = 'path'): string {
  const bare = path.endsWith('/') ? path.slice(0, -1) : path;
  return bare === '' ? '' : `${requireSecretPath(bare, field)}/`;
}

import { LockstepError } from '@lockstep/contract/errors';
import { requestPathBytesMax, requestPathSegmentsMax } from '../../limits.ts';

/** Maximum size of a path segment: twice the longest name that any engine allows. */
export const pathSegmentBytesMax = 512;

/**
 * Removes leading, trailing and repeated slashes from a decoded path, giving the path that Vault would redirect to.
 *
 * @throws {LockstepError} `invalid-input` if the path is too long or ambiguous: dot segments in any encoding,
 * backslashes, control characters, or text that is not in Unicode NFC.
 */
export function normalizeRequestPath(path: string): string {
  if (path.includes('\\')) throwInvalidPath('contains a backslash');
  // Fast path: nearly all paths are printable ASCII.
  if (!/^[ -~]*$/.test(path)) checkCharacters(path);
  if (Buffer.byteLength(path) > requestPathBytesMax) throwInvalidPath(`is longer than ${requestPathBytesMax} bytes`);
  const segments = path.split('/').filter((segment) => segment !== '');
  if (segments.length > requestPathSegmentsMax) throwInvalidPath(`has more than ${requestPathSegmentsMax} segments`);
  for (const segment of segments) {
    if (isDotSegment(segment)) throwInvalidPath('contains relative segments');
    if (segment.length * 3 > pathSegmentBytesMax && Buffer.byteLength(segment) > pathSegmentBytesMax)
      throwInvalidPath(`has a segment longer than ${pathSegmentBytesMax} bytes`);
  }
  return segments.join('/');
}

function checkCharacters(path: string): void {
  // oxlint-disable-next-line no-control-regex -- refusing them is the purpose.
  if (/[\u0000-\u001f\u007f-\u009f]/.test(path)) throwInvalidPath('contains a control character');
  // Like Vault, reject invisible and bidirectional control characters, which let one name impersonate another.
  if (/[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u.test(path)) throwInvalidPath('contains a character that can not be printed');
  if (!path.isWellFormed() || path !== path.normalize('NFC')) throwInvalidPath('must be Unicode in normal form C');
}

/**
 * Returns whether a segment is `.` or `..`, including after further decoding or removal of path parameters (`..;x`).
 */
function isDotSegment(segment: string): boolean {
  const first = segment.charCodeAt(0);
  return (first === 0x2e || first === 0x25) && /^(?:\.|%(?:25)*2e){1,2}(?:;.*|%(?:25)*3b.*)?$/i.test(segment);
}

function throwInvalidPath(rule: string): never {
  throw new LockstepError('invalid-input', `path ${rule}`);
}

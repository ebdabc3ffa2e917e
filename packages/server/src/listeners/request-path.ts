import { LockstepError } from '@lockstep/contract/errors';
import { normalizeRequestPath } from '../request/routing/normalize-path.ts';

/**
 * Returns the validated path after `/v1/`, or undefined if that prefix is missing. The path is percent-decoded once, so
 * `%2F` becomes a slash.
 *
 * @param target - The raw request target. Do not parse it with `URL` first, which would hide `.` and `..` segments.
 */
export function parseRequestPath(target: string): string | undefined {
  return target.startsWith('/v1/') ? normalizeRequestPath(decodeRequestPath(target)) : undefined;
}

/** Returns the percent-decoded path of a request target that starts with `/v1/`, without validating it. */
export function decodeRequestPath(target: string): string {
  const query = target.indexOf('?');
  const raw = query < 0 ? target.slice(4) : target.slice(4, query);
  return raw.includes('%') ? decodePath(raw) : raw;
}

function decodePath(raw: string): string {
  try {
    return decodeURIComponent(raw);
  } catch (cause) {
    throw new LockstepError('invalid-input', 'path has an invalid percent-encoding or is not UTF-8', { cause });
  }
}

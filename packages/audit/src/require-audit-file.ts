// Refuses a file that is not an audit log, without reading all of it.
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';
import { linePrefixLengthMax } from './limits.ts';
import { openAuditStream } from './read-trail.ts';

/** Bytes within which a file must have an audit line to count as a log. Fits a torn line and a whole one. */
const firstAuditLineBytesMax = 32 * 1024 * 1024;

/** Every audit line ends with this member, which is also in a line whose start is missing. */
const chainMember = /"chain" ?: ?\{/;
const chainMemberLengthMax = '"chain" : {'.length;
const lineStart = '{"time":"';
/** Bytes that are kept from the start of a file, to recognize a torn line. */
const startBytes = 1024;

/**
 * Accepts a plain or compressed file that has an audit line within {@link firstAuditLineBytesMax}, is blank, or has
 * only one torn line. It also accepts a file that cannot be read or decompressed, which `readAuditLines` reports.
 *
 * @throws {LockstepError} `invalid-input` for any other file. The message does not quote the file.
 */
export async function requireAuditFile(file: string): Promise<void> {
  let start = '';
  let tail = '';
  let byteCount = 0;
  let hasLineEnd = false;
  try {
    for await (const chunk of await openAuditStream(file)) {
      const text = tail + chunk.toString('latin1');
      if (chainMember.test(text)) return;
      if (byteCount === 0) start = chunk.subarray(0, startBytes).toString('latin1');
      hasLineEnd ||= text.includes('\n');
      tail = text.slice(-chainMemberLengthMax);
      byteCount += chunk.length;
      if (byteCount > firstAuditLineBytesMax) break;
    }
  } catch (error) {
    if (getErrorCode(error) !== undefined) return;
    throw error;
  }

  if (/^(?:\xFF\xFE|\xFE\xFF)/.test(start))
    throw new LockstepError('invalid-input', `${file} is UTF-16; save the audit log as UTF-8`);
  const isBlank = byteCount <= startBytes && /^(?:\xEF\xBB\xBF)?\s*$/.test(start);
  const isTornLine = byteCount <= firstAuditLineBytesMax && !hasLineEnd && startsLikeAuditLine(start);
  if (isBlank || isTornLine) return;
  const extent = byteCount > firstAuditLineBytesMax ? ` in its first ${firstAuditLineBytesMax / 1024 / 1024} MiB` : '';
  throw new LockstepError(
    'invalid-input',
    `${file} is not a Lockstep audit log: it has no audit line${extent}; omit it`,
  );
}

function startsLikeAuditLine(text: string): boolean {
  const offset = text.indexOf('{');
  return (
    offset >= 0 && offset <= linePrefixLengthMax && lineStart.startsWith(text.slice(offset, offset + lineStart.length))
  );
}

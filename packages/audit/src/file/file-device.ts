import { fieldError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { defineAuditDeviceType, type AuditDeviceType } from '../device-type.ts';
import { openFileWriter } from './file-writer.ts';
import { createStdoutWriter, findStandardStream } from './standard-output.ts';

/**
 * Permissions of the audit file, in octal. Write permission is allowed only for the owner. Execute permission is not
 * allowed, because clients can influence the file's content.
 */
const mode: FieldSpec<number | undefined> = {
  ...textField({ description: 'File permissions: 0600, or 0640 to allow group reads', default: '' }),
  initial: undefined,
  parse: (name, raw) => {
    const value = typeof raw === 'string' && /^0?[0-7]{3}$/.test(raw) ? Number.parseInt(raw, 8) : 0;
    if ((value & 0o600) === 0o600 && (value & 0o133) === 0) return value;
    throw fieldError(name, 'must be 0600, 0640, 0604 or 0644: writable only by its owner, and not executable');
  },
};

export const fileDevice: AuditDeviceType = defineAuditDeviceType({
  kind: 'file',
  options: {
    file_path: textField({ description: 'Path of the log file, or stdout', default: '' }),
    path: textField({ description: 'Alias of file_path', default: '' }),
    mode,
  },
  target: (options) => {
    const path = getFilePath(options);
    const stream = findStandardStream(path);
    return stream === undefined ? { kind: 'file', path } : { kind: 'local', name: stream };
  },
  open: async (options, { rotation, onWarning, ...context }) => {
    const path = getFilePath(options);
    const stream = findStandardStream(path);
    if (stream !== undefined) return createStdoutWriter(process[stream]);
    return await openFileWriter(path, {
      mode: options.mode,
      onWarning,
      rotation: rotation && { ...rotation, ...context },
    });
  },
});

function getFilePath(options: { readonly file_path: string; readonly path: string }): string {
  const path = options.file_path === '' ? options.path : options.file_path;
  if (path === '') throw fieldError('file_path', 'is required');
  if (path === 'discard') throw fieldError('file_path', 'cannot be discard: an audit device must store its entries');
  return path;
}

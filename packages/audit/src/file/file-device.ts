import { fieldError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { defineSink, type SinkKind } from '../sink-kind.ts';
import { openFileSink } from './file-sink.ts';
import { standardOutput } from './standard-output.ts';

/** Octal, as Vault's. Nobody may run it, and none but its owner write it: what is written is chosen by callers. */
const mode: FieldSpec<number | undefined> = {
  ...textField({ description: 'Who may read it: 0600, or 0640 for a group', default: '' }),
  initial: undefined,
  parse: (name, raw) => {
    const value = typeof raw === 'string' && /^0?[0-7]{3}$/.test(raw) ? Number.parseInt(raw, 8) : 0;
    if ((value & 0o600) === 0o600 && (value & 0o133) === 0) return value;
    throw fieldError(name, 'must be 0600, 0640, 0604 or 0644: writable only by its owner, and not executable');
  },
};

export const fileDevice: SinkKind = defineSink({
  kind: 'file',
  options: {
    file_path: textField({ description: 'The file, or stdout', default: '' }),
    path: textField({ description: 'As file_path', default: '' }),
    mode,
  },
  target: (options) => {
    const path = pathOf(options);
    return path === 'stdout' ? { kind: 'machine', name: 'stdout' } : { kind: 'file', path };
  },
  open: async (options, { wallMs, rotation, onFailure }) => {
    const path = pathOf(options);
    if (path === 'stdout') return standardOutput(process.stdout);
    return await openFileSink(path, { mode: options.mode, rotation: rotation && { ...rotation, wallMs, onFailure } });
  },
});

function pathOf(options: { readonly file_path: string; readonly path: string }): string {
  const path = options.file_path === '' ? options.path : options.file_path;
  if (path === '') throw fieldError('file_path', 'is required');
  if (path === 'discard')
    throw fieldError('file_path', 'can not be discard: a device that keeps nothing proves nothing');
  return path;
}

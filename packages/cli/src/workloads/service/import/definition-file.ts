// Reads and writes the `lockstep.yaml` that an import extends.
import { chmodSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { decodeText } from '@lockstep/client/text-decoding';
import { getErrorCode } from '@lockstep/contract/errors';
import { replaceFileSync } from '@lockstep/platform/replace-file';
import { yamlFileBytesMax } from '@lockstep/yaml/limits';
import { createLocalError } from '../../../program/failure.ts';
import { definitionFileName, findProjectFile } from '../../../program/project-file.ts';
import { readTextFile } from '../../../program/text-input.ts';

export interface DefinitionFile {
  readonly path: string;
  /** Empty if the file does not exist. */
  readonly text: string;
  /** Writes the file with the encoding and the mode that it has. */
  readonly write: (text: string) => void;
}

/** Opens the file that `lockstep run` would find, or else a new one in the current folder. */
export function openDefinitionFile(home: string): DefinitionFile {
  const found = findProjectFile(definitionFileName, process.cwd(), home);
  const path = found ?? definitionFileName;
  let firstBytes = '';
  const decode = (bytes: Buffer, source: string): string => {
    firstBytes = bytes.toString('hex', 0, 3);
    return decodeText(bytes, source);
  };
  const write = (text: string): void => {
    try {
      if (found === undefined) return writeFileSync(path, text, { flag: 'wx' });
      const target = realpathSync(path);
      const { mode } = statSync(target);
      replaceFileSync(target, encode(text, firstBytes), `${target}.${process.pid}.new`);
      chmodSync(target, mode);
    } catch (error) {
      throw createLocalError(`cannot write ${path} (${getErrorCode(error)})`);
    }
  };
  return { path, text: found === undefined ? '' : readTextFile(path, { bytesMax: yamlFileBytesMax, decode }), write };
}

/** @param firstBytes - The start of the earlier content in hexadecimal, which may be a byte order mark. */
function encode(text: string, firstBytes: string): Buffer {
  const mark = /^(?:fffe|feff|efbbbf)/.exec(firstBytes)?.[0] ?? '';
  const bytes = Buffer.from(text, mark === 'fffe' || mark === 'feff' ? 'utf16le' : 'utf8');
  return Buffer.concat([Buffer.from(mark, 'hex'), mark === 'feff' ? bytes.swap16() : bytes]);
}

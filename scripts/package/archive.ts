import { execFileSync } from 'node:child_process';
import { basename, dirname } from 'node:path';

/** Writes a gzipped tar file that unpacks to a folder with the same name as `folder`, owned by root. */
export function createArchive(folder: string, file: string): void {
  const modes = ['--owner=0', '--group=0', '--mode=a+rX,go-w'];
  execFileSync('tar', ['-czf', file, '--sort=name', ...modes, '-C', dirname(folder), basename(folder)]);
}

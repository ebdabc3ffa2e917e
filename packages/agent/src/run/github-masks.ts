// GitHub's runner masks the values that a step prints in `add-mask` commands.
// Any other reader of those commands gets the secrets.
import { closeSync, constants, fstatSync, openSync, readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { findAncestor } from '@lockstep/platform/process-table';

/**
 * Returns the commands that mask each line of the values. The runner would log a command that does not start a line.
 */
export function formatMasks(values: readonly string[]): string {
  const lines = new Set(values.flatMap((value) => value.split(/[\r\n]/)).filter((line) => line.trim() !== ''));
  return `\n${Array.from(lines, (line) => `::add-mask::${line.replaceAll('%', '%25')}\n`).join('')}`;
}

/**
 * Writes to a pipe between the step's first process and the runner, whatever this process's own streams are.
 *
 * @returns False if there is no such pipe, or if /proc does not show it, as in a container.
 */
export function writeToRunner(text: string): boolean {
  const runner = findAncestor('Runner.Worker');
  return (
    runner !== undefined && [2, 1].some((fd) => writeToPipe(`/proc/${runner.childPid}/fd/${fd}`, runner.pid, text))
  );
}

/** Writes only if the process `readerPid` has the pipe open. */
function writeToPipe(path: string, readerPid: number, text: string): boolean {
  let descriptor: number | undefined;
  try {
    if (!readLink(path).startsWith('pipe:')) return false;
    descriptor = openSync(path, constants.O_WRONLY);
    const pipe = `pipe:[${fstatSync(descriptor).ino}]`;
    const folder = `/proc/${readerPid}/fd`;
    if (!readdirSync(folder).some((name) => readLink(`${folder}/${name}`) === pipe)) return false;
    writeFileSync(descriptor, text);
    return true;
  } catch {
    // A process has exited, or belongs to another user.
    return false;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Returns an empty text if the descriptor has been closed. */
function readLink(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}

import type { Writable } from 'node:stream';
import type { AuditDeviceWriter } from '@lockstep/contract/audit-device-writer';
import { LockstepError } from '@lockstep/contract/errors';
import { deviceQueueCharsMax } from '../limits.ts';

/** Creates a device that writes audit lines to standard output. The node's own log goes to standard error. */
export function createStdoutWriter(output: Writable): AuditDeviceWriter {
  const writeError = (reason: string): LockstepError =>
    new LockstepError('unavailable', `cannot write to standard output: ${reason}`);
  // Without an error listener, a closed pipe would crash the process.
  const onError = (): void => undefined;
  output.on('error', onError);
  return {
    kind: 'file',
    write: (line) => {
      // Reject the line if too much output is pending. A slow reader would otherwise make the buffer grow without
      // limit.
      if (output.writableLength + line.length > deviceQueueCharsMax)
        return Promise.reject(writeError(`more than ${deviceQueueCharsMax} characters are queued`));
      return new Promise((resolve, reject) => {
        output.write(line, (error) => {
          if (error === null || error === undefined) resolve();
          else reject(writeError(error.message));
        });
      });
    },
    reopen: () => Promise.resolve(),
    close: () => {
      output.off('error', onError);
      return Promise.resolve();
    },
  };
}

/**
 * Returns the standard stream that an audit device's path names, if any. In a container, such a path is a link to a
 * pipe or a socket, which cannot be opened as a file.
 */
export function findStandardStream(path: string): 'stdout' | 'stderr' | undefined {
  if (/^(stdout|\/dev\/stdout|\/(dev|proc\/self)\/fd\/1)$/.test(path)) return 'stdout';
  return /^(\/dev\/stderr|\/(dev|proc\/self)\/fd\/2)$/.test(path) ? 'stderr' : undefined;
}

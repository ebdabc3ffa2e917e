import type { Writable } from 'node:stream';
import type { AuditSink } from '@lockstep/contract/audit-sink';
import { LockstepError } from '@lockstep/contract/errors';
import { queuedCharsMax } from '../limits.ts';

/** Lines for whoever started the node, and collects what it says. Its log goes to standard error. */
export function standardOutput(output: Writable): AuditSink {
  const refusal = (why: string): LockstepError =>
    new LockstepError('unavailable', `cannot write to standard output: ${why}`);
  // Without a listener a closed pipe would end the process.
  const onError = (): void => undefined;
  output.on('error', onError);
  return {
    kind: 'file',
    write: (line) => {
      // It is read more slowly than it is written: the stream itself would keep all of it.
      if (output.writableLength + line.length > queuedCharsMax)
        return Promise.reject(refusal(`more than ${queuedCharsMax} characters wait for it`));
      return new Promise((resolve, reject) => {
        output.write(line, (error) => {
          if (error === null || error === undefined) resolve();
          else reject(refusal(error.message));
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

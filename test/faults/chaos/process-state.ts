import { readFileSync } from 'node:fs';

/** Returns whether a process is stopped by a signal (see proc(5)). Returns false if /proc is unavailable. */
export function isProcessStopped(pid: number): boolean {
  const stat = readProc(`/proc/${pid}/stat`);
  return stat.slice(stat.lastIndexOf(')') + 2, stat.lastIndexOf(')') + 3) === 'T';
}

/** Returns the bytes in the kernel's receive queues for connections to a local port, from /proc/net/tcp. */
export function countUnreadSocketBytes(port: number): number {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  let bytes = 0;
  for (const line of readProc('/proc/net/tcp').split('\n')) {
    const [, local = '', , state, queues = ''] = line.trim().split(/\s+/);
    // Count only ESTABLISHED sockets (state 01). A listening socket reports queued connections instead of bytes.
    if (local.endsWith(suffix) && state === '01') bytes += Number.parseInt(queues.split(':')[1] ?? '0', 16);
  }
  return bytes;
}

function readProc(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    // The system is not Linux, or the process has exited.
    return '';
  }
}

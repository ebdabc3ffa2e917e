import { connectTimeoutMs } from '../limits.ts';

/** Adds the connect timeout to `signal`. A healthy server accepts connections well before the request deadline. */
export function withConnectTimeout(signal: AbortSignal): AbortSignal {
  return AbortSignal.any([signal, AbortSignal.timeout(connectTimeoutMs)]);
}

export function isTimeout(error: unknown): boolean {
  return error instanceof Error && error.name === 'TimeoutError';
}

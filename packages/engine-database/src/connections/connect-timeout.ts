import { connectTimeoutMs } from '../limits.ts';

/** Returns a signal that aborts when `signal` does or when the connect timeout expires. */
export function withConnectTimeout(signal: AbortSignal): AbortSignal {
  return AbortSignal.any([signal, AbortSignal.timeout(connectTimeoutMs)]);
}

export function isTimeout(error: unknown): boolean {
  return error instanceof Error && error.name === 'TimeoutError';
}

import { connectTimeoutMs } from './limits.ts';

/** Returns a signal that aborts when `signal` does or when the connect timeout expires. */
export function withConnectTimeout(signal: AbortSignal, timeoutMs: number = connectTimeoutMs): AbortSignal {
  return AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
}

export function isTimeout(error: unknown): boolean {
  return error instanceof Error && error.name === 'TimeoutError';
}

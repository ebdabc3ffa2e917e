import type { Applied } from './client.ts';

/** Vault's `wrap_info` response field. `ttl` is in seconds. */
export interface WrapInfo {
  readonly token: string;
  readonly accessor: string;
  readonly ttl: number;
}

export function wrappedOf({ token, accessor, ttl }: WrapInfo): NonNullable<Applied['wrapped']> {
  return { token, accessor, ttlSeconds: ttl };
}

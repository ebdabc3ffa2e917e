import type { AppliedOutcome } from './client.ts';

/** Vault's `wrap_info` response field. `ttl` is in seconds. */
export interface WrapInfo {
  readonly token: string;
  readonly accessor: string;
  readonly ttl: number;
}

export function parseWrapInfo({ token, accessor, ttl }: WrapInfo): NonNullable<AppliedOutcome['wrapped']> {
  return { token, accessor, ttlSeconds: ttl };
}

import type { IssuedToken } from './facts.generated.ts';

/** What an `IssuedToken` says where nothing was said. */
export const plainToken: Pick<
  IssuedToken,
  'isIndexed' | 'loginMount' | 'loginPayload' | 'maxTtlSeconds' | 'boundCidrs' | 'entityId' | 'role'
> = {
  isIndexed: true,
  loginMount: '',
  loginPayload: new Uint8Array(0),
  maxTtlSeconds: 0,
  boundCidrs: [],
  entityId: '',
  role: '',
};

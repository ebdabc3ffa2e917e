import type { JsonObject } from '@lockstep/client/client';

export const defaultTrustDomain = 'lockstep.internal';

type Section = { readonly [name: string]: JsonObject };

/** Returns the mounts and settings that teams and their services need, as the sections of a cluster file. */
export function describeServiceMounts(trustDomain: string): {
  readonly [Name in 'mounts' | 'auth' | 'objects']: Section;
} {
  return {
    mounts: { secret: { type: 'kv-v2' }, spiffe: { type: 'spiffe' } },
    auth: {
      userpass: { type: 'userpass', config: { listing_visibility: 'unauth' } },
      approle: { type: 'approle' },
      spiffe: { type: 'spiffe' },
    },
    objects: {
      // Each login of a service on a host signs a JWT, and ES256 is cheaper than the default.
      'spiffe/config': { trust_domain: trustDomain, jwt_signing_algorithm: 'ES256' },
      'auth/spiffe/config': { trust_domain: trustDomain, profile: 'local', mount: 'spiffe', audience: 'lockstep' },
    },
  };
}

import type { LoginGrant, MountView } from '@lockstep/contract/engine';
import type { TokenSettings } from '@lockstep/contract/token-settings';
import { defaultTtlSeconds } from '@lockstep/contract/ttl';

/** Default TTL of a login through LDAP, OIDC or GitHub. It bounds the access of a user who has left there. */
const directoryLoginSeconds = 24 * 3_600;

/**
 * Returns the settings of a login whose user another system manages, such as a directory. The cluster cannot see a
 * departure there, so the token lasts a day at a time, unless the role or the mount names another TTL.
 */
export function limitDirectoryLogin(
  mount: Pick<MountView, 'defaultLeaseTtlSeconds'>,
  tokenSettings: TokenSettings,
): Pick<LoginGrant, 'tokenSettings' | 'renewalSecondsMax'> {
  const isNamed =
    tokenSettings.ttlSeconds > 0 ||
    tokenSettings.periodSeconds > 0 ||
    mount.defaultLeaseTtlSeconds !== defaultTtlSeconds;
  if (isNamed) return { tokenSettings };
  return {
    tokenSettings: { ...tokenSettings, ttlSeconds: directoryLoginSeconds },
    renewalSecondsMax: directoryLoginSeconds,
  };
}

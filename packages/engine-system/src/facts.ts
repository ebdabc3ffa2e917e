import type { MountRecord } from './facts.generated.ts';

/** Stored so that clients read back what they wrote. Built-in engines use their protocols' headers without these lists. */
export type StatedSettings = Pick<MountRecord, 'isHidden' | 'requestHeaders' | 'responseHeaders'>;

/** When a mount for logins locks somebody out; 0 is Vault's default. */
export type LockoutSettings = Pick<
  MountRecord,
  'lockoutThreshold' | 'lockoutSeconds' | 'lockoutResetSeconds' | 'isLockoutOff'
>;

/** What a `MountRecord` says where nothing was said. */
export const plainMount: LockoutSettings &
  StatedSettings &
  Pick<MountRecord, 'isClosing' | 'tokenKind' | 'movedFrom' | 'migration' | 'isMoving' | 'isLocal' | 'isSealWrapped'> =
  {
    isClosing: false,
    tokenKind: '',
    lockoutThreshold: 0,
    lockoutSeconds: 0,
    lockoutResetSeconds: 0,
    isLockoutOff: false,
    movedFrom: '',
    migration: '',
    isMoving: false,
    isLocal: false,
    isSealWrapped: false,
    isHidden: false,
    requestHeaders: [],
    responseHeaders: [],
  };

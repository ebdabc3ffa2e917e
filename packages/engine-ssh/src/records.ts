import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type Issuer,
  type OtpRecord,
  otpRecordCodec,
  type Role,
  roleCodec,
  storedIssuersCodec,
  zeroAddressRolesSetCodec,
} from './facts.generated.ts';
import { issuersStorageKey, otpStorageKey, roleKey, zeroAddressRolesKey } from './keys.ts';

type PointState = Pick<ReadableState, 'get'>;

export interface Issuers {
  /** ID of the default issuer. Empty if no default is set. */
  readonly defaultId: string;
  readonly issuers: readonly Issuer[];
}

const parseIssuers = memoizeParser((bytes) => storedIssuersCodec.decode(bytes));
const parseRole = memoizeParser((bytes) => roleCodec.decode(bytes));

export function readIssuers(state: PointState): Issuers {
  const stored = state.get(issuersStorageKey);
  return stored === undefined ? storedIssuersCodec.initial : parseIssuers(stored);
}

export function readRole(state: PointState, name: string): Role | undefined {
  const stored = state.get(roleKey(name));
  return stored === undefined ? undefined : parseRole(stored);
}

export function readOtpRecord(state: PointState, hash: string): OtpRecord | undefined {
  const stored = state.get(otpStorageKey(hash));
  return stored === undefined ? undefined : otpRecordCodec.decode(stored);
}

/** Returns the roles that allow any IP address, or undefined if none are configured. */
export function readZeroAddressRoles(state: PointState): readonly string[] | undefined {
  const stored = state.get(zeroAddressRolesKey);
  return stored === undefined ? undefined : zeroAddressRolesSetCodec.decode(stored).roles;
}

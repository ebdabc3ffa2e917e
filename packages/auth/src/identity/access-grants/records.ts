// The stored access rules and requests. See server/src/features/access/access-grants/feature.ts.
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type AccessRequest,
  accessRequestCodec,
  accessRequestIdsCodec,
  type AccessRule,
  accessRuleCodec,
} from '../facts.generated.ts';

type PointReader = Pick<ReadableState, 'get'>;

/** Storage prefix of the rules, by the ID of their group. */
export const accessRulePrefix = 'access-rule/';
/** Storage prefix of the requests, by their ID. */
export const accessRequestPrefix = 'access-request/';
/** Storage prefix of a marker for each open request. It is written once, so its version dates the request. */
export const openAccessRequestPrefix = 'access-request-open/';
export const entityAccessRequestsPrefix = 'access-requests-of/';

const decodeRule = memoizeParser(accessRuleCodec.decode);
const decodeRequest = memoizeParser(accessRequestCodec.decode);

/** Returns the rule of a group, if it has one. */
export function readAccessRule(state: PointReader, groupId: string): AccessRule | undefined {
  const stored = state.get(accessRulePrefix + groupId);
  return stored && decodeRule(stored);
}

/** Returns a request as it is stored. It may have ended although `endedMs` is 0. */
export function readAccessRequest(state: PointReader, id: string): AccessRequest | undefined {
  const stored = state.get(accessRequestPrefix + id);
  return stored && decodeRequest(stored);
}

/** Returns the IDs of an entity's stored requests, oldest first. */
export function listAccessRequestIds(state: PointReader, entityId: string): readonly string[] {
  const stored = state.get(entityAccessRequestsPrefix + entityId);
  return stored === undefined ? [] : accessRequestIdsCodec.decode(stored).ids;
}

/** Reports whether a request is an emergency that nobody has approved or denied. */
export const needsReview = (request: AccessRequest | undefined): boolean =>
  request?.isEmergency === true && request.reviewerName === '';

/** The `loginMount` of an access rule that accepts the parties however they have logged in. Since fact version 15. */
export const anyLoginMount = '*';

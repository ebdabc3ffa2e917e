// Any owner of a service can request a check or a status, so each scan has a limit.
// A report says when it has reached one.
import { hostsPerRule } from '../../hosts/limits.ts';

/** Maximum hosts of a service that are read: a full group with the default rule. Each has a report of up to 30 KB. */
export const scannedHostsMax: number = hostsPerRule.default;
/** Maximum recorded uses that are read to find a service's callers, and again to find what they received. */
export const scannedUsesMax = 20_000;
/** Maximum tokens of an auth mount, and leases of a service, that are counted. There is no index by role. */
export const scannedCredentialsMax = 30_000;
/** Maximum instances in a status. */
export const reportedInstancesMax = 500;
/** Maximum denials in a status. */
export const reportedDenialsMax = 50;
/** Period before a check in which a denial causes a warning. */
export const recentDenialPeriodMs = 3_600_000;
/** Maximum field names in the message of a step. */
export const namedFieldsMax = 20;
/** Maximum hosts that a check names for one problem. It counts the others. */
export const namedHostsMax = 5;
/** Maximum total length of the field names that a check returns for one secret. */
export const fieldNamesLengthMax: number = 32 * 1024;
/** Period before a status in which a gap of the access inventory is noted. An instance logs in at least once a day. */
export const notedGapPeriodMs: number = 24 * 3_600_000;
/** Maximum leases of one token that are counted, with one range read. */
export const leasesPerTokenCountedMax = 1_000;

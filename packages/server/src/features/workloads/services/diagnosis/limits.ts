// Any owner of a service can request a check or a status, so each scan has a limit.
// A report says when it has reached one.
import { hostsPerRule } from '../../hosts/limits.ts';

/** Maximum hosts of a service that are read: a full group with the default rule. Each has a report of up to 30 KB. */
export const scannedHostsMax: number = hostsPerRule.default;
/** Maximum recorded uses that are read to find a service's callers, and again to find what they received. */
export const scannedUsesMax = 20_000;

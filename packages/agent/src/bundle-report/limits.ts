/**
 * A changed report is sent after a random delay of up to this, so that one report covers all workloads of a machine.
 */
export const reportDelayMsMax = 2_000;
/** Time that a new workload has to load its bundle, before it is reported as holding none. */
export const firstConfirmationWaitMsMax = 30_000;
/** Average interval at which a report is repeated. The cluster forgets a reporter after a day. */
export const reportIntervalMs = 3_600_000;
/** Time that stopping a workload waits for the withdrawal of its report, which otherwise expires. */
export const withdrawalDeadlineMs = 2_000;
/** The cluster's maximum length of a reporter's name. */
export const reporterNameLengthMax = 253;

/** Share of the event loop's time that a request's checks may take. */
export const requestDutyCycle = 0.5;
/** The same for the leader's checks for the gauge, whatever the number of services and namespaces. */
export const monitorDutyCycle = 0.05;
/** Pause between two of the leader's passes. */
export const monitorIntervalMs = 30_000;
/** Pause between two of the leader's searches for the leases that services have lost. */
export const leaseScanIntervalMs = 2_000;
/** Share of the time that those searches may take. A long one delays the next. */
export const leaseScanDutyCycle = 0.05;

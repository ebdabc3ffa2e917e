/** Time that revoking the leases may take after the command has ended, so that an outage cannot block the exit. */
export const cleanupTimeoutMs = 10_000;

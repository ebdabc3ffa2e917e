/** Time limit for a program of the system. The lookup of a user or group may ask a directory server. */
export const systemProgramTimeoutMs = 10_000;

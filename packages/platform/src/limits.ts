/** Interval between checks of whether the processes of a stopped command have exited. */
export const exitPollIntervalMs = 25;
/** Time limit for a program of the system. The lookup of a user or group may ask a directory server. */
export const systemProgramTimeoutMs = 10_000;
/** Maximum output of `ps`, which is enough for 100,000 processes. */
export const processListBytesMax: number = 16 * 1_024 * 1_024;
/** Maximum length of a Unix socket's path on macOS, whose `sun_path` has 104 bytes. Linux allows 107. */
export const socketPathBytesMax = 103;
/** Maximum searches for new descendants of a command. One of another user cannot be suspended, and may keep forking. */
export const suspendRoundsMax = 10;

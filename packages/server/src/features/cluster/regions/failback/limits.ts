/** Maximum number of log entries in one request. The node records up to one transaction for each of theirs. */
export const failbackEntriesPerRequestMax = 500;

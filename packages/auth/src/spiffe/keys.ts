/** The `Config`. The timer that refreshes the bundle has the same key. */
export const configStorageKey = 'config';
/** An empty value that is rewritten with every change of a role, so that a decision can depend on all roles. */
export const roleChangeMarkerStorageKey = 'roles-changed';

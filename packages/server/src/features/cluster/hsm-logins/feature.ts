import type { Feature } from '../../feature.ts';

/** The node opens the login guard itself, because its seals need the guard before any feature exists. */
export const hsmLoginsFeature: Feature = { records: [] };

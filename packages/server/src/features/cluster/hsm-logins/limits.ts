/** Maximum fingerprints that a node stores, or accepts in one response. The oldest one is dropped first. */
export const fingerprintsMax = 64;

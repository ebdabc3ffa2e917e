/** Maximum failure records scanned when listing locked users. A mount under attack can have thousands. */
export const scannedLockoutRecordsMax = 10_000;

/** Maximum different sources of one workload. Each is read or renewed by itself. */
export const sourcesPerWorkloadMax = 100;
/** Maximum PKI certificates of a volume or a service. Each has a key to generate, and a trust bundle in the state. */
export const untrustedCertificatesMax = 16;

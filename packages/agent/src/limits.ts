/** Maximum workloads of one agent. A Kubernetes node runs at most 250 pods, and each may have several volumes. */
export const workloadsPerAgentMax = 1_000;
/** Maximum length of a gRPC status message. Some clients close the connection if the trailers exceed 8 KiB. */
export const statusDetailsLengthMax = 2_000;

/** Maximum workloads of one agent. A Kubernetes node runs at most 250 pods, and each may have several volumes. */
export const workloadsPerAgentMax = 1_000;

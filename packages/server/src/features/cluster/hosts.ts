/** Returns the distinct host names and IP addresses of a node's listeners, for its certificate. */
export function hostsOf(advertised: {
  readonly peer: string;
  readonly api: string;
  readonly grpc: string;
}): readonly string[] {
  const { peer, api, grpc } = advertised;
  return [...new Set([hostOf(peer), hostOf(api.replace(/^https?:\/\//, '')), hostOf(grpc)])].filter(
    (host) => host !== '',
  );
}

/** Returns the host part of an address such as `host:port` or `[::1]:8200`. */
export function hostOf(address: string): string {
  return address.replace(/:\d*$/, '').replace(/^\[|\]$/g, '');
}

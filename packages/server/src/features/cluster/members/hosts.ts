/** Returns the distinct host names and IP addresses of a node's listeners, for its certificate. */
export function listAdvertisedHosts(advertised: {
  readonly peer: string;
  readonly api: string;
  readonly grpc: string;
}): readonly string[] {
  const { peer, api, grpc } = advertised;
  return [...new Set([parseHost(peer), parseHost(api.replace(/^https?:\/\//, '')), parseHost(grpc)])].filter(
    (host) => host !== '',
  );
}

/** Returns the host part of an address such as `host:port` or `[::1]:8200`. */
export function parseHost(address: string): string {
  return address.replace(/:\d*$/, '').replace(/^\[|\]$/g, '');
}

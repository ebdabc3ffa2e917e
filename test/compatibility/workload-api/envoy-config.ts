// By default Envoy waits for up to 30 seconds before it reconnects, which is too long for the tests' certificates.
const agent = {
  cluster_name: 'agent',
  retry_policy: { retry_back_off: { base_interval: '0.2s', max_interval: '1s' } },
};
const typePrefix = 'type.googleapis.com/envoy.extensions';

/**
 * Returns Envoy's bootstrap configuration, with listeners that require mutual TLS and echo their input.
 *
 * @param socket - Path of the workload's socket.
 * @param listeners - The path of a listener's Unix socket, by the name of the secret that it validates clients with.
 * @param peers - The SPIFFE IDs of the clients to admit. Without it, any client with a valid certificate is admitted.
 */
export function buildEnvoyConfig(
  socket: string,
  listeners: { readonly [secret: string]: string },
  peers?: readonly string[],
): object {
  const discover = (name: string): object => ({
    name,
    sds_config: { api_config_source: { api_type: 'GRPC', grpc_services: [{ envoy_grpc: agent }] } },
  });
  const validate = (secret: string): object => {
    const discovered = { validation_context_sds_secret_config: discover(secret) };
    if (peers === undefined) return discovered;
    const names = peers.map((exact) => ({ san_type: 'URI', matcher: { exact } }));
    return {
      combined_validation_context: {
        ...discovered,
        default_validation_context: { match_typed_subject_alt_names: names },
      },
    };
  };
  const buildListener = ([secret, path]: readonly [string, string]): object => ({
    address: { pipe: { path } },
    filter_chains: [
      {
        filters: [{ name: 'echo', typed_config: { '@type': `${typePrefix}.filters.network.echo.v3.Echo` } }],
        transport_socket: {
          name: 'tls',
          typed_config: {
            '@type': `${typePrefix}.transport_sockets.tls.v3.DownstreamTlsContext`,
            require_client_certificate: true,
            common_tls_context: {
              tls_certificate_sds_secret_configs: [discover('default')],
              ...validate(secret),
            },
          },
        },
      },
    ],
  });
  const endpoints = [{ lb_endpoints: [{ endpoint: { address: { pipe: { path: socket } } } }] }];
  return {
    node: { id: 'envoy', cluster: 'test' },
    static_resources: {
      listeners: Object.entries(listeners).map(buildListener),
      clusters: [{ name: 'agent', http2_protocol_options: {}, load_assignment: { cluster_name: 'agent', endpoints } }],
    },
  };
}

import { checkServerIdentity, createSecureContext } from 'node:tls';
import { ChannelCredentials, type ChannelOptions, connectivityState, Client as GrpcClient } from '@grpc/grpc-js';
import type { TlsMaterial } from './addresses.ts';
import { resolveUndefinedOnAbort } from './waits.ts';
import type { Endpoint } from './endpoints/endpoint.ts';
import { responseBytesMax } from './limits.ts';

/** How long to wait for a connection before the next address is tried. */
const connectTimeoutMs = 2_000;

/** Opens a persistent gRPC channel to one node. */
export function openChannel({ address, ip }: Endpoint, { ca, ...identity }: TlsMaterial): GrpcClient {
  const options: ChannelOptions = {
    'grpc.max_receive_message_length': responseBytesMax,
    // RequestRetrier handles retries, because it knows which requests are safe to repeat.
    'grpc.enable_retries': 0,
    'grpc.service_config_disable_resolution': 1,
    'grpc.initial_reconnect_backoff_ms': 100,
    'grpc.max_reconnect_backoff_ms': 1_000,
    // A subscription has no deadline, so only these pings detect that its node has stopped.
    'grpc.keepalive_time_ms': 5_000,
    'grpc.keepalive_timeout_ms': 5_000,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_channelz': 0,
    'grpc.enable_http_proxy': 0,
    // SNI does not allow IP addresses (RFC 6066 §3), so send a placeholder. The certificate is still verified against
    // the IP.
    ...(address.isIp && !address.isPlain ? { 'grpc.ssl_target_name_override': 'node.lockstep.invalid' } : {}),
    ...(ip === undefined ? {} : { 'grpc.default_authority': `${address.host}:${address.port}` }),
    ...(ip === undefined || address.isPlain ? {} : { 'grpc.ssl_target_name_override': address.host }),
  };
  const host = ip?.address ?? address.host;
  const target = `${host.includes(':') ? `[${host}]` : host}:${address.port}`;
  const trust = ca === undefined ? {} : { ca, allowPartialTrustChain: true };
  const credentials = address.isPlain
    ? ChannelCredentials.createInsecure()
    : ChannelCredentials.createFromSecureContext(createSecureContext({ ...trust, ...identity }), {
        checkServerIdentity: (_name, certificate) => checkServerIdentity(address.host, certificate),
      });
  return new GrpcClient(target, credentials, options);
}

/** Converts a timeout to the absolute wall-clock deadline that grpc-js expects. */
export function toGrpcDeadline(ms: number): number {
  return Date.now() + ms;
}

/**
 * Waits for the channel to connect. Connecting before sending lets the caller distinguish an unsent request from a lost
 * response.
 *
 * @returns Undefined once the channel is ready, or else the reason that it is not.
 */
export async function waitForConnection(
  client: GrpcClient,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const channel = client.getChannel();
  const until = toGrpcDeadline(Math.min(timeoutMs, connectTimeoutMs));
  // Check for a shutdown first, because grpc-js reopens a closed channel when it is asked to connect.
  while (channel.getConnectivityState(false) !== connectivityState.SHUTDOWN) {
    if (signal?.aborted === true) return 'the request was cancelled';
    const state = channel.getConnectivityState(true);
    if (state === connectivityState.READY) return undefined;
    if (state === connectivityState.TRANSIENT_FAILURE) return await describeConnectionFailure(client, until);
    const hasChanged = new Promise<boolean>((resolve) => {
      channel.watchConnectivityState(state, until, (error) => resolve(error === undefined));
    });
    if ((await resolveUndefinedOnAbort(hasChanged, signal)) === false) return 'the connection timed out';
  }
  return 'the client is closed';
}

/**
 * Returns the DNS, TCP or TLS error of a failed channel. grpc-js exposes this error only through a failed call, so this
 * function sends a health check and reads its error. The health check is harmless if the channel has just recovered.
 */
function describeConnectionFailure(client: GrpcClient, deadline: number): Promise<string> {
  const copy = (bytes: Buffer): Buffer => bytes;
  return new Promise((resolve) => {
    client.makeUnaryRequest('/grpc.health.v1.Health/Check', copy, copy, Buffer.alloc(0), { deadline }, (error) => {
      const reason = error?.details.replace(
        /^No connection established\. Last error: (Error: )?|\.? Resolution note: $/g,
        '',
      );
      resolve(reason ?? 'the connection failed');
    });
  });
}

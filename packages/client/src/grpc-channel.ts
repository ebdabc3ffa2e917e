import { checkServerIdentity, createSecureContext } from 'node:tls';
import { ChannelCredentials, type ChannelOptions, connectivityState, Client as GrpcClient } from '@grpc/grpc-js';
import type { Address } from './addresses.ts';
import { unlessAborted } from './attempts.ts';
import { connectTimeoutMs, responseBytesMax } from './limits.ts';

/** Opens a persistent gRPC channel to one node. */
export function openChannel(address: Address, ca: string | undefined): GrpcClient {
  const options: ChannelOptions = {
    'grpc.max_receive_message_length': responseBytesMax,
    // RequestRetrier handles retries, because it knows which requests are safe to repeat.
    'grpc.enable_retries': 0,
    'grpc.service_config_disable_resolution': 1,
    'grpc.initial_reconnect_backoff_ms': 100,
    'grpc.max_reconnect_backoff_ms': 1_000,
    'grpc.keepalive_time_ms': 20_000,
    'grpc.keepalive_timeout_ms': 5_000,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_channelz': 0,
    'grpc.enable_http_proxy': 0,
    // SNI does not allow IP addresses (RFC 6066 §3), so send a placeholder. The certificate is still verified against
    // the IP.
    ...(address.isIp && !address.isPlain ? { 'grpc.ssl_target_name_override': 'node.lockstep.invalid' } : {}),
  };
  const target = address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
  const trust = ca === undefined ? {} : { ca, allowPartialTrustChain: true };
  const credentials = address.isPlain
    ? ChannelCredentials.createInsecure()
    : ChannelCredentials.createFromSecureContext(createSecureContext(trust), {
        checkServerIdentity: (_name, certificate) => checkServerIdentity(address.host, certificate),
      });
  return new GrpcClient(target, credentials, options);
}

/** Converts a timeout to the absolute wall-clock deadline that grpc-js expects. */
export function toGrpcDeadline(ms: number): number {
  return Date.now() + ms;
}

/**
 * Waits for the channel to connect, and returns false on failure, timeout or abort. Connecting before sending lets the
 * caller distinguish an unsent request from a lost response.
 */
export async function waitForConnection(
  client: GrpcClient,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const channel = client.getChannel();
  let state = channel.getConnectivityState(true);
  const until = toGrpcDeadline(Math.min(timeoutMs, connectTimeoutMs));
  while (state !== connectivityState.READY) {
    if (state === connectivityState.TRANSIENT_FAILURE || state === connectivityState.SHUTDOWN) return false;
    const before = state;
    const hasChanged = new Promise<boolean>((resolve) => {
      channel.watchConnectivityState(before, until, (error) => resolve(error === undefined));
    });
    if ((await unlessAborted(hasChanged, signal)) !== true) return false;
    state = channel.getConnectivityState(true);
  }
  return signal?.aborted !== true;
}

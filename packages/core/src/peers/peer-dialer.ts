import { Client } from '@grpc/grpc-js';
import type { NodeId } from '@lockstep/contract/ids';
import { defaultRaftTimings } from '../clocks/timings.ts';
import { frameBytesMax, peerRequestBytesMax } from './limits.ts';
import type { PeerAddress } from './peers.ts';
import { createPeerTlsContext, peerServerName, type PeerTls, PinnedCredentials } from './pinned-credentials.ts';

/**
 * HTTP/2 flow-control window of the gRPC client, which is the side that receives peer messages. The server's window is
 * fixed at 64 KiB.
 */
const flowControlWindowBytes = 8 * 1024 * 1024;

/** Opens connections to one peer, and authenticates the peer by the hash of its TLS public key. */
export interface PeerDialer {
  readonly dial: (peer: PeerAddress) => Client;
}

export function createPeerDialer(
  tls: PeerTls,
  pins: ReadonlyMap<NodeId, string>,
  keepaliveMs: number = defaultRaftTimings.keepaliveMs,
): PeerDialer {
  const context = createPeerTlsContext(tls);
  return {
    dial: ({ node, address }) => {
      const isKnown = (pin: string): boolean => pin === pins.get(node);
      const refusal = `the server at ${address} does not hold the key of node ${node}`;
      return new Client(address, new PinnedCredentials({ context, isKnown, refusal }), {
        'grpc.ssl_target_name_override': peerServerName,
        'grpc.default_authority': peerServerName,
        'grpc.max_receive_message_length': frameBytesMax,
        'grpc.max_send_message_length': peerRequestBytesMax,
        'grpc-node.flow_control_window': flowControlWindowBytes,
        'grpc.keepalive_time_ms': keepaliveMs,
        'grpc.keepalive_timeout_ms': keepaliveMs,
        'grpc.use_local_subchannel_pool': 1,
        'grpc.enable_retries': 0,
        'grpc.service_config_disable_resolution': 1,
        'grpc.enable_http_proxy': 0,
        'grpc.enable_channelz': 0,
      });
    },
  };
}

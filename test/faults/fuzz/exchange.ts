export type Port = 'http' | 'grpc' | 'peer';

/** What one connection does. */
export interface Exchange {
  readonly port: Port;
  /** Without it the bytes go where TLS is expected; with a member's certificate they come from one whose key was stolen. */
  readonly tls: 'none' | 'nameless' | 'member';
  readonly packets: readonly Buffer[];
  readonly ending: 'finish' | 'reset' | 'reset after an answer';
}

/** The same, to be looked at and sent again. */
export function toldOf({ port, tls, packets, ending }: Exchange): string {
  return JSON.stringify({ port, tls, ending, packets: packets.map((packet) => packet.toString('latin1')) });
}

export type Port = 'http' | 'grpc' | 'peer';

/** The data that the fuzzer sends on one connection, and how it closes the connection. */
export interface Exchange {
  readonly port: Port;
  /**
   * `none` sends plaintext to a TLS port, `nameless` uses TLS without a client certificate, and `member` simulates a
   * stolen node key.
   */
  readonly tls: 'none' | 'nameless' | 'member';
  readonly packets: readonly Buffer[];
  readonly ending: 'finish' | 'reset' | 'reset after an answer';
}

/** Serializes an exchange as JSON for inspection and replay. */
export function toldOf({ port, tls, packets, ending }: Exchange): string {
  return JSON.stringify({ port, tls, ending, packets: packets.map((packet) => packet.toString('latin1')) });
}

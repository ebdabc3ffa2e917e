export type FuzzPort = 'http' | 'grpc' | 'peer';

/** The data that the fuzzer sends on one connection, and how it closes the connection. */
export interface FuzzExchange {
  readonly port: FuzzPort;
  /**
   * `none` sends plaintext to a TLS port, `anonymous` uses TLS without a client certificate, and `member` simulates a
   * stolen node key.
   */
  readonly tls: 'none' | 'anonymous' | 'member';
  readonly packets: readonly Buffer[];
  readonly ending: 'finish' | 'reset' | 'reset after an answer';
}

/** Serializes an exchange as JSON for inspection and replay. */
export function formatFuzzExchange({ port, tls, packets, ending }: FuzzExchange): string {
  return JSON.stringify({ port, tls, ending, packets: packets.map((packet) => packet.toString('latin1')) });
}

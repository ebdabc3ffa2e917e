import type { Socket } from 'node:net';
import type { ResponseBudget } from '@lockstep/contract/outbound-network';
import { ResultSizeLimit } from '../connections/limit-result-size.ts';
import { mysqlControlPacketLimits } from '../limits.ts';

interface Packet {
  readonly buffer: Buffer;
  readonly offset: number;
  readonly end: number;
}

/** Checks each packet from the server before a connection of `mysql2` handles it. Call it before the login. */
export function limitPackets(connection: object, socket: Socket, budget: ResponseBudget | undefined): ResultSizeLimit {
  const limit = new ResultSizeLimit(socket, budget);
  const handle: (packet?: Packet) => void = Reflect.get(connection, 'handlePacket').bind(connection);
  let controlPackets = 0;
  const handlePacket = (packet?: Packet): void => {
    // The driver passes no packet to start a command.
    if (packet === undefined) return handle();
    // Only a query has this property.
    const columns: unknown = Reflect.get(connection, '_command')?._fieldCount;
    const problem = columns === undefined ? findControlPacketProblem(packet, ++controlPackets) : undefined;
    if (problem !== undefined) limit.reject(problem);
    if (limit.admit(Number(columns ?? 0))) handle(packet);
  };
  // The driver would print a line for each packet that is out of order.
  Object.assign(connection, { handlePacket, _warnPacketsOutOfOrder: () => undefined });
  return limit;
}

function findControlPacketProblem({ buffer, offset, end }: Packet, count: number): string | undefined {
  if (count > mysqlControlPacketLimits.count || end - offset > mysqlControlPacketLimits.bytes)
    return 'the server sent too much data outside of queries';
  // The driver passes the server's key to `publicEncrypt`. Given a private key, that derives the public key in cubic time.
  if (/-----BEGIN(?! (?:RSA )?PUBLIC KEY-----\r?\n)/.test(buffer.toString('latin1', offset, end)))
    return 'the server sent a PEM block that is not a public key';
  return undefined;
}

import type { Socket } from 'node:net';
import type { OutboundNetwork, SocketTarget, ResponseBudget } from '@lockstep/contract/outbound-network';
import { databaseResponseBytesMax } from '../limits.ts';

const checkIntervalMs = 50;

/** Opens a TCP or Unix socket to a database, with a limit on the size of responses. */
export async function openSocket(network: OutboundNetwork, target: SocketTarget, signal: AbortSignal): Promise<Socket> {
  const socket = await network.connect(target, signal);
  limitResponseSize(socket, network.budget);
  return socket;
}

/**
 * Destroys the socket if a response exceeds `databaseResponseBytesMax`. Drivers buffer whole responses, which could
 * exhaust memory. Counting on the raw socket works with any driver and with TLS.
 */
function limitResponseSize(socket: Socket, budget: ResponseBudget | undefined): void {
  let lastBytesWritten = socket.bytesWritten;
  let responseStart = socket.bytesRead;
  // A driver buffers an unfinished message before `ResultSizeLimit` sees it.
  let meter = budget?.createMeter();
  const timer = setInterval(() => {
    if (socket.bytesWritten !== lastBytesWritten) {
      lastBytesWritten = socket.bytesWritten;
      responseStart = socket.bytesRead;
      meter = budget?.createMeter();
    } else if (socket.bytesRead - responseStart > databaseResponseBytesMax)
      socket.destroy(new Error(`the server response exceeds ${databaseResponseBytesMax} bytes`));
    const error = meter?.(socket.bytesRead - responseStart, 0);
    if (error !== undefined) socket.destroy(error);
  }, checkIntervalMs);
  timer.unref();
  socket.once('close', () => clearInterval(timer));
}

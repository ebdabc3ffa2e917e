import type { Socket } from 'node:net';
import { databaseResponseBytesMax } from '../limits.ts';

const checkIntervalMs = 50;

/**
 * Destroys the socket if a response exceeds `databaseResponseBytesMax`. Drivers buffer whole responses, which could
 * exhaust memory. Counting on the raw socket works with any driver and with TLS.
 */
export function limitResponseSize(socket: Socket): void {
  let [lastBytesWritten, responseStart] = [socket.bytesWritten, socket.bytesRead];
  const timer = setInterval(() => {
    if (socket.bytesWritten !== lastBytesWritten)
      [lastBytesWritten, responseStart] = [socket.bytesWritten, socket.bytesRead];
    else if (socket.bytesRead - responseStart > databaseResponseBytesMax)
      socket.destroy(new Error(`the server response exceeds ${databaseResponseBytesMax} bytes`));
  }, checkIntervalMs);
  timer.unref();
  socket.once('close', () => clearInterval(timer));
}

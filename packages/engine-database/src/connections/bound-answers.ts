import type { Socket } from 'node:net';
import { answerBytesMax } from '../limits.ts';

const lookEveryMs = 50;

/**
 * Destroys the socket if a response exceeds `responseBytesMax`. Drivers buffer whole responses, which could exhaust
 * memory. Counting on the raw socket works with any driver and with TLS.
 */
export function boundAnswers(socket: Socket): void {
  let [asked, from] = [socket.bytesWritten, socket.bytesRead];
  const looking = setInterval(() => {
    if (socket.bytesWritten !== asked) [asked, from] = [socket.bytesWritten, socket.bytesRead];
    else if (socket.bytesRead - from > answerBytesMax)
      socket.destroy(new Error(`the server response exceeds ${answerBytesMax} bytes`));
  }, lookEveryMs);
  looking.unref();
  socket.once('close', () => clearInterval(looking));
}

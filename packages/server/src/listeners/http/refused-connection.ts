import type { Duplex } from 'node:stream';
import { getErrorCode } from '@lockstep/contract/errors';
import { allowedMethods } from './http-request.ts';

/**
 * Sends a JSON error for a connection-level failure (parse error, timeout or failed handshake) and closes the
 * connection.
 */
export function rejectConnection(error: Error, socket: Duplex): void {
  // Send no error after a TLS handshake timeout. If the handshake completed late, the client would read the error as
  // the response to its request.
  const hasNoTls = getErrorCode(error) === 'ERR_TLS_HANDSHAKE_TIMEOUT';
  if (hasNoTls || !socket.writable) {
    socket.destroy();
    return;
  }
  const { status, reason, message, allow } = classifyError(error);
  const body = JSON.stringify({ errors: [message] });
  const head = [
    `HTTP/1.1 ${status} ${reason}`,
    'Content-Type: application/json',
    'Cache-Control: no-store',
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Connection: close',
    ...(allow ? [`Allow: ${allowedMethods}`] : []),
  ];
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy());
}

interface ConnectionError {
  readonly status: number;
  readonly reason: string;
  readonly message: string;
  readonly allow: boolean;
}

function classifyError(error: Error): ConnectionError {
  const code = getErrorCode(error) ?? '';
  const createError = (status: number, reason: string, message: string, allow = false): ConnectionError => ({
    status,
    reason,
    message,
    allow,
  });
  switch (code) {
    case 'HPE_HEADER_OVERFLOW':
      return createError(431, 'Request Header Fields Too Large', 'request headers are too large');
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return createError(408, 'Request Timeout', 'request was not complete in time');
    case 'HPE_INVALID_METHOD':
      // Distinguish an unknown method from data that is not HTTP.
      if (hasRequestLine(error)) return createError(405, 'Method Not Allowed', 'unsupported operation', true);
      return createError(400, 'Bad Request', 'malformed request');
    case 'HPE_INVALID_CONTENT_LENGTH':
    case 'HPE_UNEXPECTED_CONTENT_LENGTH':
      return createError(400, 'Bad Request', 'conflicting message length');
    case 'HPE_INVALID_TRANSFER_ENCODING':
      return createError(400, 'Bad Request', 'transfer-encoding is unsupported or conflicts with content-length');
    default:
      return createError(400, 'Bad Request', 'malformed request');
  }
}

function hasRequestLine(error: Error): boolean {
  if (!('rawPacket' in error) || !Buffer.isBuffer(error.rawPacket)) return false;
  return /^[A-Z]{1,20} \S+ HTTP\/1\.[01]\r?\n/.test(error.rawPacket.toString('latin1', 0, 9000));
}

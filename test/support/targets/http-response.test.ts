import { expect, test } from 'vitest';
import { parseHttpResponse } from './http-response.ts';

const responses: readonly (readonly [what: string, text: string, status: number, body: string])[] = [
  ['a length', 'HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello', 200, 'hello'],
  ['chunks', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nhel\r\n2\r\nlo\r\n0\r\n\r\n', 200, 'hello'],
  ['no body', 'HTTP/1.1 204 No Content\r\n\r\n', 204, ''],
];
test.each(responses)('parses a response with %s only once it is complete', (_, text, status, body) => {
  for (let length = 0; length < text.length; length++) expect(parseHttpResponse(text.slice(0, length))).toBeUndefined();
  expect(parseHttpResponse(text)).toEqual({ status, body, isKeepAlive: true });
});

test('detects Connection: close', () => {
  expect(parseHttpResponse('HTTP/1.1 503 x\r\nConnection: close\r\nContent-Length: 0\r\n\r\n')?.isKeepAlive).toBe(
    false,
  );
});

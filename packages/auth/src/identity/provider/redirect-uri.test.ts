import { expect, test } from 'vitest';
import { matchesRedirectUri } from './redirect-uri.ts';

test.each([
  'http://app.example/cb',
  'http://localhost@app.example/cb',
  'http://127.0.0.1:80@app.example/cb',
  'http://127.0.0.1.app.example/cb',
  'ftp://app.example/cb',
  'ws://app.example/cb',
])('RFC 9700 2.6: does not redirect to %s, even if a stored client has it', (uri) => {
  expect(matchesRedirectUri([uri], uri)).toBe(false);
});

test.each(['com.example.app:/cb', 'https://app.example/cb', 'http://127.0.0.1:1/cb', 'http://[::1]/cb'])(
  'RFC 8252 7: redirects to %s',
  (uri) => expect(matchesRedirectUri([uri], uri)).toBe(true),
);

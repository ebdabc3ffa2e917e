import { Agent as HttpAgent, type OutgoingHttpHeaders, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { fieldError } from '@lockstep/contract/errors';
import { isObject, textField } from '@lockstep/contract/fields';
import { checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { httpLinesAtOnce } from '../limits.ts';
import { QueuedSink } from '../queued-sink.ts';
import { defineSink, type SinkKind } from '../sink-kind.ts';
import { writeTimeout } from '../write-timeout.ts';

/** A request for each line, which counts as held once the server has answered with a status of 2xx. */
export const httpDevice: SinkKind = defineSink({
  kind: 'http',
  options: {
    uri: textField({ description: 'Where each line is sent by POST', required: true }),
    headers: textField({ description: 'JSON: {"Authorization": ["Bearer …"]}', default: '{}' }),
    ca_cert: textField({ description: 'PEM of who signs the server; the public authorities otherwise', default: '' }),
    write_timeout: writeTimeout,
  },
  target: ({ uri }) => ({ kind: 'address', address: addressOf(urlOf(uri)) }),
  open: async ({ uri, headers, ca_cert: ca, write_timeout: timeoutSeconds }) => {
    const url = urlOf(uri);
    const post = posting(url, { headers: headersOf(headers), ca, timeoutMs: timeoutSeconds * 1_000 });
    return new QueuedSink({
      kind: 'http',
      what: `audit server ${url.host}`,
      linesAtOnceMax: httpLinesAtOnce,
      send: async (lines) => void (await Promise.all(lines.map(post.send))),
      drop: post.drop,
    });
  },
});

function urlOf(uri: string): URL {
  const url = URL.parse(uri);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw fieldError('uri', 'must be a URL such as https://host/path');
  return url;
}

function addressOf({ hostname, port, protocol }: URL): string {
  return `${hostname}:${port === '' ? (protocol === 'https:' ? 443 : 80) : port}`;
}

function headersOf(json: string): OutgoingHttpHeaders {
  const refuse = (): never => {
    throw fieldError('headers', 'must be JSON such as {"X-Name": ["value"]}');
  };
  let given: unknown;
  try {
    given = JSON.parse(json);
  } catch {
    return refuse();
  }
  if (!isObject(given)) return refuse();
  return Object.fromEntries(
    Object.entries(given).map(([name, value]) => {
      const values: readonly unknown[] = Array.isArray(value) ? value : [value];
      const isSendable = /^[\w!#$%&'*+.^`|~-]+$/.test(name) && values.every(isHeaderValue);
      return isSendable ? [name, values.map(String)] : refuse();
    }),
  );
}

function isHeaderValue(value: unknown): boolean {
  return typeof value === 'string' && /^[\t\u0020-\u007e\u0080-\u00ff]*$/.test(value);
}

function posting(
  url: URL,
  of: { readonly headers: OutgoingHttpHeaders; readonly ca: string; readonly timeoutMs: number },
): { readonly send: (line: string) => Promise<void>; readonly drop: () => void } {
  const isSecure = url.protocol === 'https:';
  const options = { keepAlive: true, maxSockets: httpLinesAtOnce };
  const agent = isSecure
    ? new HttpsAgent({ ...options, ...(of.ca === '' ? {} : { ca: checkTlsCertificates(of.ca, 'ca_cert') }) })
    : new HttpAgent(options);
  const ask = isSecure ? httpsRequest : httpRequest;
  const send = (line: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const signal = AbortSignal.timeout(of.timeoutMs);
      const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(line), ...of.headers };
      const request = ask(url, { method: 'POST', agent, signal, headers });
      request.on('error', (error) => reject(signal.aborted ? new Error('no answer in time') : error));
      // Whoever answers that he changes the protocol gets no error: his connection is closed.
      request.on('close', () => reject(new Error('no answer')));
      request.on('response', (answer) => {
        const { statusCode = 0 } = answer;
        answer.on('error', () => undefined).resume();
        // A redirect would have the line go to somebody else.
        if (statusCode >= 200 && statusCode < 300) resolve();
        else reject(new Error(`it answers ${statusCode}`));
      });
      request.end(line);
    });
  return { send, drop: () => agent.destroy() };
}

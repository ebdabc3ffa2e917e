import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { OutsideRequest } from '@lockstep/contract/outside-request';
import { LockstepError } from '@lockstep/contract/errors';
import { outsideAnswerBytesMax } from '../limits.ts';

/**
 * A request to another system. Not by `fetch`, which can't be told whom to trust. Rejects with `unavailable`, naming the host, where there
 * is no answer in time; any status is an answer.
 */
export function outsideFetch(url: string, asked: OutsideRequest, deadline: AbortSignal): Promise<Response> {
  const target = requireUrl(url);
  const { timeoutMs } = asked;
  const signal = timeoutMs === undefined ? deadline : AbortSignal.any([deadline, AbortSignal.timeout(timeoutMs)]);
  const failed = (cause: unknown): LockstepError =>
    new LockstepError('unavailable', `no answer from ${target.host}${reasonOf(cause, signal)}`, { cause });
  return new Promise((resolve, reject) => {
    const options = {
      method: asked.method ?? 'GET',
      headers: { accept: 'application/json', ...asked.headers },
      signal,
      ...(asked.ca === undefined ? {} : { ca: asked.ca }),
    };
    const request = target.protocol === 'https:' ? httpsRequest(target, options) : httpRequest(target, options);
    request.on('error', (cause) => reject(failed(cause)));
    // Whoever answers that he changes the protocol gets no error: his connection is closed.
    request.on('close', () => reject(failed(undefined)));
    request.on('response', (answer) => {
      const bytesMax = asked.answerBytesMax ?? outsideAnswerBytesMax;
      const chunks: Buffer[] = [];
      let length = 0;
      answer.on('data', (chunk: Buffer) => {
        length += chunk.length;
        if (length <= bytesMax) return void chunks.push(chunk);
        reject(new LockstepError('unavailable', `${target.host} answers more than ${bytesMax} bytes`));
        request.destroy();
      });
      answer.on('error', (cause) => reject(failed(cause)));
      answer.on('end', () => {
        const status = answer.statusCode ?? 0;
        // The other system may be anybody's, and a Response throws at these: here that would end the process.
        if (status < 200 || status > 599) {
          reject(new LockstepError('unavailable', `${target.host} returned an invalid HTTP status`));
          return;
        }
        const headers = Object.entries(answer.headers).map(([name, value]): [string, string] => [name, String(value)]);
        const hasBody = status !== 204 && status !== 205 && status !== 304;
        resolve(new Response(hasBody ? Buffer.concat(chunks) : null, { status, headers }));
      });
    });
    request.end(asked.body);
  });
}

function requireUrl(url: string): URL {
  const target = URL.parse(url);
  if (target === null || !/^https?:$/.test(target.protocol))
    throw new LockstepError('invalid-input', `"${url}" is no address such as https://host:port/path`);
  return target;
}

/** What an operator can act on; nothing of what was sent. */
function reasonOf(cause: unknown, signal: AbortSignal): string {
  if (signal.aborted) return ' in time';
  const code = cause instanceof Error && 'code' in cause && typeof cause.code === 'string' ? cause.code : undefined;
  return code === undefined ? '' : `: ${code}`;
}

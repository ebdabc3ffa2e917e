import type { Duplex } from 'node:stream';
import { tryParseJsonObject } from '@lockstep/contract/json';

/** Maximum characters per plugin message. Fits 100,000 usernames, yet parses without stalling other requests. */
const pluginMessageLengthMax = 8 * 1024 * 1024;

export type PluginMessage = { readonly [name: string]: unknown };

export function sendMessage(stream: Duplex, message: PluginMessage): void {
  if (stream.writable) stream.write(`${JSON.stringify(message)}\n`);
}

/** Reads one JSON object per line. On any other input, stops reading and calls `onInvalid` with the reason. */
export function readMessages(
  stream: Duplex,
  onMessage: (message: PluginMessage) => void,
  onInvalid: (reason: string) => void,
): void {
  let rest = '';
  const fail = (reason: string): void => {
    stream.off('data', onData);
    onInvalid(reason);
  };
  const onData = (chunk: string): void => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > pluginMessageLengthMax) return fail('a message is too long');
    for (const line of lines) {
      const message = tryParseJsonObject(line);
      if (message === undefined) return fail('a message is not a JSON object');
      onMessage(message);
    }
  };
  stream.setEncoding('utf8');
  stream.on('data', onData);
}

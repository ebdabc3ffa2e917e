import type { Readable } from 'node:stream';
import { isObject } from '@lockstep/contract/fields';
import { lastLineLengthMax, lastLinesMax } from '../limits.ts';

/** Retains the last lines of a process's stderr, to explain why it exited. */
export class LastWords {
  readonly #lines: string[] = [];
  #rest = '';

  constructor(from: Readable) {
    from.setEncoding('utf8');
    from.on('data', (piece: string) => {
      const lines = (this.#rest + piece).split('\n');
      // Truncate long lines to bound memory use.
      this.#rest = (lines.pop() ?? '').slice(0, lastLineLengthMax);
      for (const line of lines.slice(-lastLinesMax)) this.#hear(line);
    });
  }

  /** The likely cause of the exit: a Go panic line, otherwise the last line, or an empty string. */
  get reason(): string {
    const lines = this.#rest === '' ? this.#lines : [...this.#lines, this.#rest];
    return lines.find((line) => /^(panic|fatal error): /.test(line)) ?? lines.at(-1) ?? '';
  }

  #hear(line: string): void {
    const text = wordsOf(line).trim().slice(0, lastLineLengthMax);
    if (text === '') return;
    this.#lines.push(text);
    if (this.#lines.length > lastLinesMax) this.#lines.shift();
  }
}

/** Extracts the message from a JSON log line. Entries below warning level yield an empty string. */
function wordsOf(line: string): string {
  if (!line.startsWith('{')) return line;
  try {
    const entry: unknown = JSON.parse(line);
    if (!isObject(entry)) return line;
    const { '@level': level, '@message': text, error } = entry;
    if (level === 'trace' || level === 'debug' || level === 'info') return '';
    return [text, error].filter((part) => typeof part === 'string').join(': ');
  } catch {
    return line;
  }
}

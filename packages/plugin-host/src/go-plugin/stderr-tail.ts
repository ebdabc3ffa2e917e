import type { Readable } from 'node:stream';
import { isObject } from '@lockstep/contract/fields';
import { tryParseJson } from '@lockstep/contract/json';
import { truncateText } from '@lockstep/contract/truncate-text';

/** Maximum stderr lines retained to explain why a plugin exited. */
const stderrLinesMax = 20;
/** Maximum characters retained per stderr line. */
const stderrLineLengthMax = 500;

/** Retains the last lines of a process's stderr, to explain why it exited. */
export class StderrTail {
  readonly #lines: string[] = [];
  #rest = '';

  constructor(stream: Readable) {
    stream.setEncoding('utf8');
    stream.on('data', (piece: string) => {
      const lines = (this.#rest + piece).split('\n');
      // Truncate long lines to bound memory use.
      this.#rest = truncateText(lines.pop() ?? '', stderrLineLengthMax);
      for (const line of lines.slice(-stderrLinesMax)) this.#addLine(line);
    });
  }

  /** The likely cause of the exit: a Go panic line, otherwise the last line, or an empty string. */
  get reason(): string {
    const lines = this.#rest === '' ? this.#lines : [...this.#lines, this.#rest];
    return lines.find((line) => /^(panic|fatal error): /.test(line)) ?? lines.at(-1) ?? '';
  }

  #addLine(line: string): void {
    const text = truncateText(extractMessage(line).trim(), stderrLineLengthMax);
    if (text === '') return;
    this.#lines.push(text);
    if (this.#lines.length > stderrLinesMax) this.#lines.shift();
  }
}

/** Extracts the message from a JSON log line. Entries below warning level yield an empty string. */
function extractMessage(line: string): string {
  if (!line.startsWith('{')) return line;
  const entry = tryParseJson(line);
  if (!isObject(entry)) return line;
  const { '@level': level, '@message': text, error } = entry;
  if (level === 'trace' || level === 'debug' || level === 'info') return '';
  return [text, error].filter((part) => typeof part === 'string').join(': ');
}

import { isLevelEnabled, type LogLevel } from './log-levels.ts';

/** Maximum characters of recent log lines that a node keeps in memory for support bundles: several thousand lines. */
export const recentLogCharactersMax: number = 1024 * 1024;

interface LogSubscriber {
  readonly level: LogLevel;
  readonly onLine: (jsonLine: string) => void;
}

/**
 * Keeps the latest log lines of level `info` and above, and passes new lines to subscribers. Both work regardless of
 * the node's configured log level.
 */
export class LogTail {
  readonly #subscribers = new Set<LogSubscriber>();
  readonly #recent: string[] = [];
  #recentCharacters = 0;
  #appendedCount = 0;

  /** Returns whether a line of this level would be kept or passed to a subscriber. */
  accepts(level: LogLevel): boolean {
    if (isLevelEnabled(level, 'info')) return true;
    for (const subscriber of this.#subscribers) if (isLevelEnabled(level, subscriber.level)) return true;
    return false;
  }

  append(level: LogLevel, jsonLine: string): void {
    for (const subscriber of this.#subscribers)
      if (isLevelEnabled(level, subscriber.level)) subscriber.onLine(jsonLine);
    if (!isLevelEnabled(level, 'info')) return;
    this.#appendedCount++;
    this.#recent.push(jsonLine);
    this.#recentCharacters += jsonLine.length;
    while (this.#recentCharacters > recentLogCharactersMax) this.#recentCharacters -= this.#recent.shift()?.length ?? 0;
  }

  /** Returns the latest JSON lines, oldest first. If older ones were dropped, a first line counts them. */
  formatRecent(): string {
    const count = this.#appendedCount - this.#recent.length;
    const notice = count === 0 ? '' : `${JSON.stringify({ level: 'info', event: 'older-lines-omitted', count })}\n`;
    return notice + this.#recent.join('');
  }

  /** Passes new lines to `subscriber`, which must not log. Returns a function that unsubscribes. */
  subscribe(subscriber: LogSubscriber): () => void {
    this.#subscribers.add(subscriber);
    return () => void this.#subscribers.delete(subscriber);
  }
}

/** Hashes all simulation events, so that runs can be compared for determinism. Also passes them to `watch` as text. */
export class SimulationTrace {
  readonly #watch: ((line: string) => void) | undefined;
  #low = 0x811c9dc5;
  #high = 0x9e3779b9;
  eventCount = 0;

  constructor(watch: ((line: string) => void) | undefined) {
    this.#watch = watch;
  }

  /** Adds an event to the hash and the text trace. */
  record(atMs: number, kind: string, ...details: readonly (number | string)[]): void {
    this.eventCount++;
    this.#hashNumber(atMs * 1000);
    this.#hashText(kind);
    for (const detail of details) {
      if (typeof detail === 'number') this.#hashNumber(detail);
      else this.#hashText(detail);
    }
    this.#watch?.(formatLine(atMs, `${kind} ${details.join(' ')}`));
  }

  /** Adds a line to the text trace without affecting the hash. Calls `format` only if there is a watcher. */
  annotate(atMs: number, format: () => string | undefined): void {
    if (this.#watch === undefined) return;
    const text = format();
    if (text !== undefined) this.#watch(formatLine(atMs, text));
  }

  hash(): string {
    return (this.#high >>> 0).toString(16).padStart(8, '0') + (this.#low >>> 0).toString(16).padStart(8, '0');
  }

  #hashNumber(value: number): void {
    this.#hashWord(value | 0);
    this.#hashWord(Math.floor(value / 2 ** 32) | 0);
  }

  #hashText(text: string): void {
    for (let index = 0; index < text.length; index++) this.#hashWord(text.charCodeAt(index));
  }

  #hashWord(word: number): void {
    this.#low = Math.imul(this.#low ^ word, 0x01000193);
    this.#high = (Math.imul(this.#high ^ this.#low, 0x85ebca6b) << 13) | (this.#high >>> 19);
  }
}

function formatLine(atMs: number, text: string): string {
  return `${(atMs / 1000).toFixed(6).padStart(12)} s  ${text.trimEnd()}`;
}

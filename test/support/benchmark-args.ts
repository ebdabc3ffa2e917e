/** Thrown for invalid command-line arguments. */
export class UsageError extends Error {}

/** A benchmark's command-line options, validated on access. */
export class BenchmarkArgs {
  readonly #values: { readonly [name: string]: string | boolean | undefined };

  constructor(values: { readonly [name: string]: string | boolean | undefined }) {
    this.#values = values;
  }

  /** Returns an option as an integer from 1 to `max`. Throws `UsageError` otherwise. */
  count(name: string, fallback: number, max: number): number {
    const value = Number(this.#values[name] ?? fallback);
    if (!Number.isSafeInteger(value) || value < 1 || value > max)
      throw new UsageError(`--${name} must be a whole number from 1 to ${max}`);
    return value;
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  requireAtMostOne(names: readonly string[]): void {
    const given = names.filter((name) => this.has(name));
    if (given.length > 1) throw new UsageError(`--${given.join(' and --')} exclude each other`);
  }

  /** Returns `--against-nodes`, which must differ from `nodes`. */
  comparisonClusterSize(nodes: number, nodesMax: number): number {
    const againstNodes = this.count('against-nodes', 7, nodesMax);
    if (againstNodes === nodes) throw new UsageError('--against-nodes must differ from --nodes');
    return againstNodes;
  }

  text(name: string, fallback: string): string {
    return String(this.#values[name] ?? fallback);
  }

  oneOf<T extends string>(name: string, allowed: readonly T[]): T {
    const value = this.#values[name] ?? allowed[0];
    const found = allowed.find((candidate) => candidate === value);
    if (found === undefined) throw new UsageError(`--${name} must be ${allowed.join(' or ')}`);
    return found;
  }
}

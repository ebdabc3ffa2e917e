/**
 * Clusters whose epochs are remembered, and sent with each request.
 * A client meets several only if its cluster is rebuilt.
 */
export const trackedClustersMax = 8;

/** The HTTP header and gRPC metadata key. A response has one `CLUSTER:EPOCH`, and a request a comma-separated list. */
export const epochHeader = 'x-lockstep-epoch';

/**
 * Remembers the newest epoch of each cluster ID. The promotion of a region and a forced recovery each start a new
 * epoch, and a node of an earlier epoch may serve replaced secrets.
 * Clients that share a tracker accept no response from such a node.
 *
 * @example
 * const epochs = new EpochTracker({
 *   saved: readFileSync(file, 'utf8'),
 *   onChange: (text) => writeFileSync(file, text),
 * });
 * const client = openClient({ addresses, epochs });
 */
export class EpochTracker {
  /** By cluster ID, in the order of their last change. Epoch 0 is omitted. */
  readonly #epochs = new Map<string, number>();
  readonly #onChange: ((text: string) => void) | undefined;

  /**
   * @param options.saved - The `text` of an earlier tracker. Malformed entries are ignored.
   * @param options.onChange - Receives the new `text` before the first response of a new epoch is returned.
   *   It must not throw.
   */
  constructor({ saved = '', onChange }: { readonly saved?: string; readonly onChange?: (text: string) => void } = {}) {
    for (const entry of saved.split(',')) this.accept(entry.trim());
    this.#onChange = onChange;
  }

  /** The value of the request header. It holds no secret, and is empty until a cluster has a new epoch. */
  get text(): string {
    return [...this.#epochs].map((entry) => entry.join(':')).join(',');
  }

  /**
   * Records the epoch header of a response. Returns false if the response is from an earlier epoch than another of its
   * cluster.
   */
  accept(header: unknown): boolean {
    const [, cluster, digits] = /^([\w.!~*'()%-]{1,768}):(\d{1,15})$/.exec(String(header)) ?? [];
    if (cluster === undefined) return true;
    const epoch = Number(digits);
    const newest = this.#epochs.get(cluster) ?? 0;
    if (epoch <= newest) return epoch === newest;
    this.#epochs.delete(cluster);
    this.#epochs.set(cluster, epoch);
    for (const oldest of [...this.#epochs.keys()].slice(0, -trackedClustersMax)) this.#epochs.delete(oldest);
    this.#onChange?.(this.text);
    return true;
  }
}

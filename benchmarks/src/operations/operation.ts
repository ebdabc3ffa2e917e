import type { BareWork } from './bare-work.ts';
import type { MeasuredServer } from './measured-server.ts';

/** A row of the benchmark. */
export interface Operation {
  readonly name: string;
  /** Number of measured operations. The same number precedes them as a warm-up. */
  readonly count: number;
  /** The same work in a bare Node.js server, for a row whose cost may be that of Node.js or OpenSSL. */
  readonly control?: { readonly work: BareWork; readonly isNewConnection?: boolean };
  /** Prepares a server for `total` operations. */
  readonly open: (server: MeasuredServer, total: number) => Promise<OperationClient>;
}

export interface OperationClient extends Disposable {
  /** Performs the `n`th operation, counted from 0. Rejects unless the response is the expected one. */
  readonly run: (n: number) => Promise<void>;
}
